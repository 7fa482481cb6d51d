using Microsoft.Extensions.Hosting;

namespace Kv.Operator.Hosting;

/// <summary>Forces a full garbage collection from time to time, to give the operating system back the memory that a
/// burst of reconciles has used. The .NET runtime would keep that memory for the next burst, which may be days away.
/// The runtime also does not count the native memory of closed connections, which is freed only when the connections
/// are collected.</summary>
internal sealed class HeapTrimmer(TimeProvider time) : BackgroundService
{
    private const long GrowthMax = 48L << 20;

    /// <summary>The time between two forced collections must be at least this many times the length of the last one, so
    /// collections take about a fiftieth of the time at most. The limit is needed because a collection stops all work,
    /// and takes long with many clusters.</summary>
    private const int UsualRestFactor = 50;

    /// <summary>Once the process has grown by more than <see cref="GrowthMax"/> bytes since the last forced garbage
    /// collection, the next one waits for only this many times the length of the last one.</summary>
    private const int GrownRestFactor = 10;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    /// <summary>Checks once a second whether a full garbage collection is due, and forces one if so, to return unused
    /// memory to the operating system.</summary>
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1), time);

        // No collection has run yet. The made-up pause makes the first one due after the usual interval.
        var last = new Trim(time.GetTimestamp(), Pause: Interval / UsualRestFactor, Environment.WorkingSet);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            if (!IsDue(last))
                continue;
            long start = time.GetTimestamp();
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            last = new Trim(time.GetTimestamp(), time.GetElapsedTime(start), Environment.WorkingSet);
        }
    }

    /// <summary>Whether to force another garbage collection. The wait is a multiple of the last collection's length,
    /// which limits the share of time spent collecting. The wait is shorter if the process has grown much since
    /// then.</summary>
    private bool IsDue(Trim last)
    {
        TimeSpan rest = time.GetElapsedTime(last.EndedAt);
        bool hasGrown = Environment.WorkingSet - last.BytesLeft > GrowthMax;
        if (hasGrown)
            return rest >= last.Pause * GrownRestFactor;
        return rest >= Interval && rest >= last.Pause * UsualRestFactor;
    }

    /// <summary>Describes a forced collection: the timestamp at which it ended, how long it stopped the process, and
    /// the working set afterwards.</summary>
    private sealed record Trim(long EndedAt, TimeSpan Pause, long BytesLeft);
}
