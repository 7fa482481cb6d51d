using System.Globalization;
using Kv.Benchmarks.Measurements;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>What a trial measured.</summary>
/// <param name="Fault">The first failed call, or what was wrong with a watch.</param>
public sealed record TrialResult(int Nodes, LatencyHistogram Writes, LatencyHistogram Delays, string? Fault)
{
    public const string Heading =
        "| Nodes | Writes/s | Write p99, ms | Watch p99, ms | Members' cores | Largest heap, MB | Generator's cores | "
        + "Verdict |\n|---|---|---|---|---|---|---|---|";

    public static readonly TimeSpan WriteLimit = TimeSpan.FromMilliseconds(100);
    public static readonly TimeSpan DelayLimit = TimeSpan.FromSeconds(1);

    public required TimeSpan Elapsed { get; init; }

    public TimeSpan MembersCpu { get; init; }

    public TimeSpan OwnCpu { get; init; }

    public long HeapBytes { get; init; }

    public bool IsCarried => Objection is null;

    private string? Objection => Fault
        ?? (Writes.Percentile(0.99) >= WriteLimit ? "writes are too slow"
            : Delays.Percentile(0.99) >= DelayLimit ? "watches are too slow"
            : null);

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"| {Nodes} | {Writes.Count / Elapsed.TotalSeconds:f0} | {Writes.Percentile(0.99).TotalMilliseconds:f1} | " +
        $"{Delays.Percentile(0.99).TotalMilliseconds:f1} | {MembersCpu / Elapsed:f2} | {HeapBytes / 1e6:f0} | " +
        $"{OwnCpu / Elapsed:f2} | {Objection ?? "carried"} |");
}
