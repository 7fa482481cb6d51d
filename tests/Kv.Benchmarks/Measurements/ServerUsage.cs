using System.Globalization;

namespace Kv.Benchmarks.Measurements;

/// <summary>The CPU and memory use of a local process, read from /proc.</summary>
public sealed record ServerUsage(TimeSpan Cpu, long RssBytes, long PeakRssBytes, long AnonymousBytes)
{
    // Fields 14 and 15 of /proc/PID/stat are the user and system time of all threads. Linux reports them in ticks of
    // 1/100 s.
    private const int UserTimeAfterName = 11;
    private const int TicksPerSecond = 100;
    private const int KiB = 1024;

    /// <summary>Returns null if the process has ended.</summary>
    public static ServerUsage? TryRead(int process)
    {
        try
        {
            return Read(process);
        }
        catch (Exception ended) when (ended is IOException or InvalidOperationException)
        {
            return null;
        }
    }

    public static ServerUsage Read(int process)
    {
        string stat = File.ReadAllText($"/proc/{process}/stat");

        // The process name may contain spaces and parentheses, so count fields from the last ')'.
        string[] fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        long ticks = Number(fields[UserTimeAfterName]) + Number(fields[UserTimeAfterName + 1]);
        string[] status = File.ReadAllLines($"/proc/{process}/status");
        return new ServerUsage(
            TimeSpan.FromSeconds((double)ticks / TicksPerSecond),
            Kilobytes(status, "VmRSS:") * KiB,
            Kilobytes(status, "VmHWM:") * KiB,
            Kilobytes(status, "RssAnon:") * KiB);
    }

    private static long Kilobytes(string[] status, string name)
    {
        string line = status.First(line => line.StartsWith(name, StringComparison.Ordinal));
        return Number(line[name.Length..].Replace("kB", "", StringComparison.Ordinal).Trim());
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
