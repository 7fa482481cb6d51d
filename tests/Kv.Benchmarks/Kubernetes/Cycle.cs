using System.Diagnostics;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>The parts of a trial, in their order. The load is the same in all of them.</summary>
public enum Phase
{
    Warmup,
    Quiet,
    List,
    Compaction,
    Over,
}

/// <summary>Stands for the five minutes from one compaction to the next. A trial runs one whole list and one whole
/// compaction, but only a little of the quiet time between them. Each phase therefore has a weight. One thread moves
/// from phase to phase, and any thread may read.</summary>
public sealed class Cycle
{
    public static readonly IReadOnlyList<Phase> Measured = [Phase.Quiet, Phase.List, Phase.Compaction];

    private readonly long[] _starts = [0, long.MaxValue, long.MaxValue, long.MaxValue, long.MaxValue];

    public bool IsOver => PhaseAt(Stopwatch.GetTimestamp()) == Phase.Over;

    /// <summary>Starts a phase, and ends all earlier ones.</summary>
    public void Begin(Phase phase, long timestamp)
    {
        for (int each = 1; each <= (int)phase; each++)
            Interlocked.CompareExchange(ref _starts[each], timestamp, long.MaxValue);
    }

    public Phase PhaseAt(long timestamp)
    {
        Phase phase = Phase.Over;
        while (phase > Phase.Warmup && Volatile.Read(ref _starts[(int)phase]) > timestamp)
            phase--;
        return phase;
    }

    /// <summary>Valid when the trial is over.</summary>
    public TimeSpan Length(Phase phase) => Stopwatch.GetElapsedTime(_starts[(int)phase], _starts[(int)phase + 1]);

    /// <summary>How many times a phase occurs in five minutes. That of the quiet phase is negative if the lists and the
    /// compaction do not fit.</summary>
    public double Weight(Phase phase) => phase switch
    {
        Phase.List => Profile.CompactionPeriod / Profile.ListPeriod,
        Phase.Compaction => 1,
        Phase.Quiet when Length(phase) > TimeSpan.Zero =>
            (Profile.CompactionPeriod - (Length(Phase.List) * Weight(Phase.List)) - Length(Phase.Compaction))
            / Length(phase),
        _ => 0,
    };
}
