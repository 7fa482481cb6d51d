using System.Collections.Concurrent;
using System.Diagnostics;
using Kv.Simulation.Tests.World;

namespace Kv.Simulation.Tests;

/// <summary>Runs consecutive seeds in parallel. Each simulation is independent and single-threaded.</summary>
internal sealed class SeedRun(int from, int threads, Action<string> tell)
{
    private static readonly TimeSpan TellInterval = TimeSpan.FromSeconds(10);

    private readonly ConcurrentQueue<string> _failures = new();
    private readonly ConcurrentQueue<SimulationReport> _reports = new();
    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private long _reported;
    private int _next = from - 1;

    /// <summary>The run stops after this many seeds have failed.</summary>
    public int FailuresMax { get; init; } = 1;

    /// <summary>The number of trace lines printed with a failure.</summary>
    public int TraceLines { get; init; } = 60;

    /// <summary>Runs one seed, with a number of trace lines.</summary>
    public Func<int, int, SimulationReport> Simulate { get; init; } = (seed, lines) => Simulation.Run(seed, lines);

    /// <summary>The failure messages, each with its seed.</summary>
    public IReadOnlyCollection<string> Failures => _failures;

    public string Summary
    {
        get
        {
            SimulationReport[] reports = [.. _reports];
            return $"{reports.Length + _failures.Count} seeds from {from} on in {_watch.Elapsed.TotalSeconds:F0} s, "
                + $"{_failures.Count} failed; "
                + $"{reports.Sum(static report => (long)report.Operations)} requests, "
                + $"{reports.Sum(static report => report.Revisions)} revisions, "
                + $"{reports.Sum(static report => (long)report.LedTerms)} terms, "
                + $"{reports.Sum(static report => (long)report.Faults)} faults, "
                + $"{reports.Sum(static report => (long)report.Snapshots)} snapshots, "
                + $"{reports.Sum(static report => (long)report.MemberChanges)} changes of members, "
                + $"{reports.Sum(static report => (long)report.Repairs)} repairs in "
                + $"{reports.Sum(static report => report.Simulated.TotalHours):F1} simulated hours";
        }
    }

    /// <summary>Runs until the seed limit or the time limit is reached.</summary>
    public void Run(int seedsMax, TimeSpan time)
    {
        Thread[] workers =
        [
            .. Enumerable.Range(0, threads).Select(_ => new Thread(() => Work(seedsMax, time)) { IsBackground = true }),
        ];
        foreach (Thread worker in workers)
            worker.Start();
        foreach (Thread worker in workers)
            worker.Join();
    }

    private void Work(int seedsMax, TimeSpan time)
    {
        while (_failures.Count < FailuresMax && _watch.Elapsed < time)
        {
            int seed = Interlocked.Increment(ref _next);
            if (seed - from >= seedsMax)
                return;
            try
            {
                _reports.Enqueue(Simulate(seed, TraceLines));
            }
            catch (SimulationFailedException failure)
            {
                _failures.Enqueue(failure.Message);
                tell(failure.Message);
            }

            TellNowAndThen();
        }
    }

    private void TellNowAndThen()
    {
        long reported = Volatile.Read(ref _reported);
        if (_watch.Elapsed.Ticks - reported >= TellInterval.Ticks
            && Interlocked.CompareExchange(ref _reported, _watch.Elapsed.Ticks, reported) == reported)
        {
            tell(Summary);
        }
    }
}
