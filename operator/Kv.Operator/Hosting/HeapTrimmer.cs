using Microsoft.Extensions.Hosting;

namespace Kv.Operator.Hosting;

/// <summary>Returns the memory that a burst of reconciles has left. The runtime would keep it for the next burst, which
/// may be days away. It also does not see the native part of closed connections, which stays until they are collected.
/// </summary>
internal sealed class HeapTrimmer(TimeProvider time) : BackgroundService
{
    private const long GrowthMax = 48L << 20;

    /// <summary>A collection stops all work, and takes long with many clusters. It gets this part of the time.
    /// </summary>
    private const int UsualPausePart = 50;

    /// <summary>The same after the process has grown by <see cref="GrowthMax"/>.</summary>
    private const int GrownPausePart = 10;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1), time);
        var last = new Trim(time.GetTimestamp(), Pause: Interval / UsualPausePart, Environment.WorkingSet);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            if (!IsDue(last))
                continue;
            long start = time.GetTimestamp();
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            last = new Trim(time.GetTimestamp(), time.GetElapsedTime(start), Environment.WorkingSet);
        }
    }

    private bool IsDue(Trim last)
    {
        TimeSpan rest = time.GetElapsedTime(last.EndedAt);
        bool hasGrown = Environment.WorkingSet - last.BytesLeft > GrowthMax;
        return hasGrown ? rest >= last.Pause * GrownPausePart : rest >= Interval && rest >= last.Pause * UsualPausePart;
    }

    private sealed record Trim(long EndedAt, TimeSpan Pause, long BytesLeft);
}
