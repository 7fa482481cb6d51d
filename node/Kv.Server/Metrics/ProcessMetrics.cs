using System.Diagnostics;
using System.Globalization;

namespace Kv.Server.Metrics;

/// <summary>The standard Prometheus process metrics, and .NET runtime metrics. Go runtime metrics are not imitated,
/// because they would be misleading. Values are read on each scrape.</summary>
public static class ProcessMetrics
{
    private const string Descriptors = "/proc/self/fd";
    private const string Limits = "/proc/self/limits";
    private const string Network = "/proc/self/net/netstat";

    public static void AddTo(MetricRegistry registry)
    {
        Counter(registry, "process_cpu_seconds_total", "CPU time used, in seconds.",
            () => Environment.CpuUsage.TotalTime.TotalSeconds);
        Gauge(registry, "process_resident_memory_bytes", "Resident memory in bytes.", () => Environment.WorkingSet);
        Gauge(registry, "process_virtual_memory_bytes", "Virtual memory in bytes.", VirtualBytes);
        Gauge(registry, "process_virtual_memory_max_bytes", "Limit on virtual memory in bytes.",
            () => Limit("Max address space"));
        Gauge(registry, "process_open_fds", "Open file descriptors.", OpenDescriptors);
        Gauge(registry, "process_max_fds", "Limit on open file descriptors.", () => Limit("Max open files"));
        Gauge(registry, "os_fd_used", "Open file descriptors.", OpenDescriptors);
        Gauge(registry, "os_fd_limit", "Limit on open file descriptors.", () => Limit("Max open files"));
        Counter(registry, "process_network_receive_bytes_total", "Bytes received by this host or container.",
            () => NetworkBytes("InOctets"));
        Counter(registry, "process_network_transmit_bytes_total", "Bytes sent by this host or container.",
            () => NetworkBytes("OutOctets"));

        double started = StartTime();
        Gauge(registry, "process_start_time_seconds", "Unix time at which the process started.", () => started);
        AddRuntime(registry);
    }

    private static void AddRuntime(MetricRegistry registry)
    {
        Gauge(registry, "dotnet_gc_heap_bytes", "Size of the managed heap after the last garbage collection.",
            () => GC.GetGCMemoryInfo().HeapSizeBytes);
        Gauge(registry, "dotnet_gc_committed_bytes", "Memory committed by the garbage collector.",
            () => GC.GetGCMemoryInfo().TotalCommittedBytes);
        Counter(registry, "dotnet_gc_pause_seconds_total", "Time for which garbage collection paused all threads.",
            () => GC.GetTotalPauseDuration().TotalSeconds);
        Counter(registry, "dotnet_gc_allocated_bytes_total", "Bytes allocated on the managed heap.",
            () => GC.GetTotalAllocatedBytes());
        registry.Add(new CallbackFamily(
            "dotnet_gc_collections_total", MetricKind.Counter, "Garbage collections, by generation.", Collections));
        Gauge(registry, "dotnet_thread_pool_threads", "Threads in the thread pool.", () => ThreadPool.ThreadCount);
        Gauge(registry, "dotnet_thread_pool_queue_length", "Work items queued for the thread pool.",
            () => ThreadPool.PendingWorkItemCount);
    }

    private static IEnumerable<(MetricLabels Labels, double Value)> Collections() =>
        Enumerable.Range(0, GC.MaxGeneration + 1).Select(generation => (
            MetricLabels.Of(("generation", generation.ToString(CultureInfo.InvariantCulture))),
            (double)GC.CollectionCount(generation)));

    private static double StartTime()
    {
        using var process = Process.GetCurrentProcess();
        return new DateTimeOffset(process.StartTime).ToUnixTimeMilliseconds() / 1000.0;
    }

    // The file begins with that size in pages. A Process object would also read the state of every thread.
    private static double VirtualBytes() => Lines("/proc/self/statm") is [var sizes]
        ? double.Parse(sizes.Split(' ')[0], CultureInfo.InvariantCulture) * Environment.SystemPageSize
        : 0;

    private static double OpenDescriptors() =>
        Directory.Exists(Descriptors) ? Directory.EnumerateFileSystemEntries(Descriptors).Count() : 0;

    /// <summary>Reads a soft limit from /proc/self/limits, whose rows look like <c>Max open files 1024 4096 files</c>.
    /// </summary>
    private static double Limit(string name)
    {
        foreach (string line in Lines(Limits))
        {
            if (!line.StartsWith(name, StringComparison.Ordinal))
                continue;
            string soft = line[name.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries)[0];
            return double.TryParse(soft, CultureInfo.InvariantCulture, out double limit) ? limit : ulong.MaxValue;
        }

        return 0;
    }

    /// <summary>Reads a counter from /proc/self/net/netstat, where a line of names is followed by a line of values.
    /// </summary>
    private static double NetworkBytes(string name)
    {
        string[] rows = [.. Lines(Network).Where(line => line.StartsWith("IpExt:", StringComparison.Ordinal))];
        if (rows.Length < 2)
            return 0;
        int column = Array.IndexOf(rows[0].Split(' '), name);
        return column < 0 ? 0 : double.Parse(rows[1].Split(' ')[column], CultureInfo.InvariantCulture);
    }

    private static string[] Lines(string path) => File.Exists(path) ? File.ReadAllLines(path) : [];

    private static void Gauge(MetricRegistry registry, string name, string help, Func<double> read) =>
        registry.Gauge(name, help).ReadFrom(read);

    private static void Counter(MetricRegistry registry, string name, string help, Func<double> read) =>
        registry.Add(new CallbackFamily(name, MetricKind.Counter, help, () => [(MetricLabels.None, read())]));
}
