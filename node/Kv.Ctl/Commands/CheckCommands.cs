using System.Globalization;
using Kv.Ctl.Connections;
using Kv.Ctl.Parsing;

namespace Kv.Ctl.Commands;

/// <summary>check perf and check datascale, with the workloads and thresholds of etcdctl.</summary>
internal sealed class CheckCommands(CommandContext context, string prefix)
{
    private const int PerfSeconds = 60;
    private const double ThroughputShareMin = 0.9;
    private const double LatencySecondsMax = 0.5;
    private const double DeviationSecondsMax = 0.1;
    private const string MemoryMetric = "process_resident_memory_bytes";

    private static readonly CallPolicy Cleanup = new(IsRepeatable: true, TimeSpan.FromMinutes(1));

    private static readonly Flag
        Load = new("load", FlagKind.Text, "size of the workload: s, m, l or xl", "s"),
        Compact = new("auto-compact", FlagKind.Switch, "discard the history of all keys afterwards"),
        Defragment = new("auto-defrag", FlagKind.Switch, "defragment each endpoint afterwards");

    private readonly KeySpan _span = KeySpan.OfPrefix(prefix.ToBytes());

    private readonly (int ClientCount, int WritesPerSecond, int KeyCount) _size = context.Arguments.Text(Load) switch
    {
        "s" or "small" => (50, 150, 10_000),
        "m" or "medium" => (200, 1000, 100_000),
        "l" or "large" => (500, 8000, 1_000_000),
        "xl" or "xLarge" => (1000, 15_000, 3_000_000),
        var other => throw new CommandException(ExitCode.BadFeature, $"unknown load option {other}"),
    };

    public static Command Group => new("check", "Measure the cluster under a write load")
    {
        Children =
        [
            Define("perf", "Check write throughput and latency for 60 seconds", check => check.MeasureSpeedAsync()),
            Define("datascale", "Measure the memory that a number of keys needs", check => check.MeasureMemoryAsync()),
        ],
    };

    private static Command Define(string name, string summary, Func<CheckCommands, Task<Verdict>> measure)
    {
        var flag = new Flag("prefix", FlagKind.Text, "prefix of the temporary keys", $"/etcdctl-check-{name}/");
        return new(name, summary, context => new CheckCommands(context, context.Arguments.Text(flag)).RunAsync(measure))
        {
            Flags = [Load, flag, Compact, Defragment],
        };
    }

    private async Task RunAsync(Func<CheckCommands, Task<Verdict>> measure)
    {
        var existing = await context.Client.ReadAsync(
            Rpc.Range, new() { Key = _span.Key, RangeEnd = _span.End, Limit = 1 });
        if (existing.Kvs.Count > 0)
        {
            throw new CommandException(
                ExitCode.InvalidInput,
                $"prefix {GoString.Quote(prefix)} has keys. Delete with 'etcdctl del --prefix {prefix}' first");
        }

        context.Terminal.TrapSignals();
        Verdict verdict;
        try
        {
            verdict = await measure(this);
        }
        finally
        {
            await CleanUpAsync();
        }

        context.Terminal.WriteLines(verdict.Lines);
        if (!verdict.HasPassed)
            throw new CommandException(ExitCode.Error);
    }

    private async Task<Verdict> MeasureSpeedAsync()
    {
        var load = new WriteLoad(context, prefix, keyBytes: 256, valueBytes: 1024);
        TimeSpan took = await load.RunAsync(
            _size.WritesPerSecond * PerfSeconds, _size.ClientCount, TimeSpan.FromSeconds(PerfSeconds));
        double rate = load.LatencySeconds.Count / took.TotalSeconds;
        double[] latencies = [.. load.LatencySeconds.DefaultIfEmpty()];
        (double mean, double slowest) = (latencies.Average(), latencies.Max());
        double deviation = Math.Sqrt(latencies.Average(each => (each - mean) * (each - mean)));
        string[] lines =
        [
            .. DescribeErrors(load),
            rate > _size.WritesPerSecond * ThroughputShareMin
                ? $"PASS: Throughput is {rate:F0} writes/s"
                : $"FAIL: Throughput too low: {rate:F0} writes/s",
            slowest <= LatencySecondsMax
                ? $"PASS: Slowest request took {slowest:F6}s"
                : $"Slowest request took too long: {slowest:F6}s",
            deviation <= DeviationSecondsMax ? $"PASS: Stddev is {deviation:F6}s" : $"Stddev too high: {deviation:F6}s",
        ];
        return new Verdict([.. lines, new Verdict(lines).HasPassed ? "PASS" : "FAIL"]);
    }

    private async Task<Verdict> MeasureMemoryAsync()
    {
        if (await ReadMemoryAsync() is not { } before)
            return new Verdict([$"FAIL: Could not read {MemoryMetric} before the put operations."]);
        context.Terminal.WriteLine($"Start data scale check for work load [{_size.KeyCount} key-value pairs, "
            + $"1024 bytes per key-value, {_size.ClientCount} concurrent clients].");
        var load = new WriteLoad(context, prefix, keyBytes: 512, valueBytes: 512);
        await load.RunAsync(_size.KeyCount, _size.ClientCount, duration: null);
        if (await ReadMemoryAsync() is not { } after)
            return new Verdict([$"FAIL: Could not read {MemoryMetric} after the put operations."]);
        return new Verdict(load.ErrorCounts.IsEmpty
            ? [$"PASS: Approximate system memory used : {(after - before) / (1024 * 1024):F2} MB."]
            : DescribeErrors(load));
    }

    private async Task<double?> ReadMemoryAsync()
    {
        using var member = new MemberConnection(context.Settings.Endpoints[0], context.Settings);
        try
        {
            foreach (string line in (await member.GetMetricsAsync(context.Terminal.Interrupted)).Split('\n'))
            {
                if (line.Split(' ') is [MemoryMetric, var text])
                    return double.TryParse(text, CultureInfo.InvariantCulture, out double bytes) ? bytes : null;
            }
        }
        catch (Exception failure) when (failure is HttpRequestException or { InnerException: TimeoutException })
        {
            context.Terminal.WriteLine($"fetch error: {failure.Message}");
        }

        return null;
    }

    private async Task CleanUpAsync()
    {
        var deleted = await context.Client.CallAsync(
            Rpc.DeleteRange, new() { Key = _span.Key, RangeEnd = _span.End }, Cleanup, CancellationToken.None);
        if (context.Arguments.IsOn(Compact))
        {
            long revision = deleted.Header.Revision;
            context.Terminal.WriteLine($"Compacting with revision {revision}");
            await context.Client.CallAsync(
                Rpc.Compact, new() { Revision = revision, Physical = true }, Cleanup, CancellationToken.None);
            context.Terminal.WriteLine($"Compacted with revision {revision}");
        }

        foreach (string url in context.Arguments.IsOn(Defragment) ? context.Settings.Endpoints : [])
        {
            context.Terminal.WriteLine($"Defragmenting \"{url}\"");
            await context.Connect(url).CallAsync(Rpc.Defragment, new(), Cleanup, CancellationToken.None);
            context.Terminal.WriteLine($"Defragmented \"{url}\"");
        }
    }

    private static string[] DescribeErrors(WriteLoad load) => load.ErrorCounts.IsEmpty
        ? []
        : ["FAIL: too many errors", .. load.ErrorCounts.Select(error => $"FAIL: ERROR({error.Key}) -> {error.Value}")];

    private sealed record Verdict(string[] Lines)
    {
        public bool HasPassed => Lines.All(line => line.StartsWith("PASS", StringComparison.Ordinal));
    }
}
