using System.Diagnostics;
using Kv.Benchmarks.Measurements;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>Latencies, by the phase in which their calls were due. Thread-safe.</summary>
public sealed class CycleLatencies(Cycle cycle)
{
    // The histogram counts in whole numbers.
    private const int WeightScale = 1000;

    private readonly LatencyHistogram[] _phases = [.. Enum.GetValues<Phase>().Select(_ => new LatencyHistogram())];
    private readonly Lock _lock = new();

    /// <summary>The timestamps of the slowest call after the warm-up.</summary>
    public (long Due, long Ended) Slowest { get; private set; }

    public long Count
    {
        get
        {
            lock (_lock)
                return _phases.Sum(each => each.Count);
        }
    }

    public void Record(long due, long ended)
    {
        Phase phase = cycle.PhaseAt(due);
        lock (_lock)
        {
            _phases[(int)phase].Record(Stopwatch.GetElapsedTime(due, ended));
            if (phase != Phase.Warmup && ended - due > Slowest.Ended - Slowest.Due)
                Slowest = (due, ended);
        }
    }

    public TimeSpan P99(Phase phase)
    {
        lock (_lock)
            return _phases[(int)phase].Percentile(0.99);
    }

    /// <summary>The 99th percentile of the five minutes that the trial stands for.</summary>
    public TimeSpan P99()
    {
        var whole = new LatencyHistogram();
        lock (_lock)
        {
            foreach (Phase phase in Cycle.Measured)
                whole.Add(_phases[(int)phase], times: (long)(Math.Max(0, cycle.Weight(phase)) * WeightScale));
        }

        return whole.Percentile(0.99);
    }
}
