using System.Diagnostics;
using System.Globalization;
using Kv.Benchmarks.Measurements;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>What a trial measured, printed as "name value" pairs for both people and scripts.</summary>
public sealed record TrialResult(Cycle Cycle, CycleLatencies Writes, CycleLatencies Delays)
{
    public static readonly TimeSpan WriteLimit = TimeSpan.FromMilliseconds(100);
    public static readonly TimeSpan DelayLimit = TimeSpan.FromSeconds(1);

    /// <summary>The first failed call, or what was wrong with a watch.</summary>
    public string? Fault { get; init; }

    public required IReadOnlyDictionary<Phase, Usage> UsageAtStart { get; init; }

    public StallCause SlowestCause { get; init; }

    public bool WasStreamed { get; init; }

    /// <summary>The peak of the largest member's anonymous memory.</summary>
    public long HeapBytes { get; init; }

    private string Verdict => Fault
        ?? (Cycle.Weight(Phase.Quiet) < 0 ? "lists and compactions take more than the whole time"
            : Writes.P99() >= WriteLimit ? "writes are too slow"
            : Delays.P99() >= DelayLimit ? "watches are too slow"
            : "carried");

    public override string ToString()
    {
        (long due, long ended) = Writes.Slowest;
        (string Name, object Value)[] slowest =
        [
            ("verdict", Verdict),
            ("slowest_write_ms", Stopwatch.GetElapsedTime(due, ended).TotalMilliseconds),
            ("slowest_phase", Cycle.PhaseAt(due)),
            ("slowest_cause", SlowestCause),
        ];

        // A trial that was cut short does not stand for five minutes.
        return string.Concat(slowest.Concat(Fault is null ? Figures() : []).Select(
            each => string.Create(CultureInfo.InvariantCulture, $"{each.Name,-24} {Text(each.Value)}\n")));
    }

    private static object Text(object value) =>
        value is double number ? number.ToString("f1", CultureInfo.InvariantCulture) : value;

    private (string Name, object Value)[] Figures() =>
    [
        ("write_p99_ms", Writes.P99().TotalMilliseconds),
        ("quiet_write_p99_ms", Writes.P99(Phase.Quiet).TotalMilliseconds),
        ("list_write_p99_ms", Writes.P99(Phase.List).TotalMilliseconds),
        ("compaction_write_p99_ms", Writes.P99(Phase.Compaction).TotalMilliseconds),
        ("watch_p99_ms", Delays.P99().TotalMilliseconds),
        ("list_method", WasStreamed ? "RangeStream" : "Range"),
        ("list_seconds", Cycle.Length(Phase.List).TotalSeconds),
        ("compaction_seconds", Cycle.Length(Phase.Compaction).TotalSeconds),
        ("members_millicores", Millicores(each => each.MembersCpu)),
        ("leader_millicores", Millicores(each => each.LeaderCpu)),
        ("generator_millicores", Millicores(each => each.OwnCpu)),
        ("heap_mb", HeapBytes / 1e6),
        .. DiskFigures("disk_kb_per_second", disk => disk.Bytes / 1000),
        .. DiskFigures("disk_iops", disk => disk.Requests),
    ];

    private (string Name, object Value)[] DiskFigures(string name, Func<DeviceWrites, double> counter)
    {
        if (UsageAtStart[Phase.Over].Disk is null)
            return [];
        double In(Phase phase) => counter(UsageAtStart[phase + 1].Disk!) - counter(UsageAtStart[phase].Disk!);
        return
        [
            (name, Cycle.Measured.Sum(each => In(each) * Cycle.Weight(each)) / Profile.CompactionPeriod.TotalSeconds),
            ($"compaction_{name}", In(Phase.Compaction) / Cycle.Length(Phase.Compaction).TotalSeconds),
        ];
    }

    private double Millicores(Func<Usage, TimeSpan> cpu) => 1000 * Cycle.Measured.Sum(phase =>
        (cpu(UsageAtStart[phase + 1]) - cpu(UsageAtStart[phase])) * Cycle.Weight(phase) / Profile.CompactionPeriod);

    /// <param name="HeapBytes">The anonymous memory of the largest member.</param>
    public sealed record Usage(TimeSpan MembersCpu, TimeSpan OwnCpu, long HeapBytes)
    {
        public DeviceWrites? Disk { get; init; }

        /// <summary>The CPU time of the first of the processes, which should be the leader.</summary>
        public TimeSpan LeaderCpu { get; init; }

        public static Usage Read(IEnumerable<int> processes)
        {
            ServerUsage[] members = [.. processes.Select(ServerUsage.TryRead).OfType<ServerUsage>()];
            return new(
                TimeSpan.FromTicks(members.Sum(each => each.Cpu.Ticks)),
                Environment.CpuUsage.TotalTime,
                members.Select(each => each.AnonymousBytes).DefaultIfEmpty().Max())
            {
                LeaderCpu = members.Select(each => each.Cpu).FirstOrDefault(),
            };
        }
    }
}
