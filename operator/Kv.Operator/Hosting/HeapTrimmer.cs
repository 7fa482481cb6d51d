using Microsoft.Extensions.Hosting;

namespace Kv.Operator.Hosting;

/// <summary>Returns the memory that a burst of reconciles has left. The runtime would keep it for the next burst, which
/// may be days away.</summary>
internal sealed class HeapTrimmer(TimeProvider time) : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    /// <summary>A collection stops all work, and takes long with many clusters. It gets this part of the time.
    /// A longer wait would cost memory: closed connections keep their native part until they are collected.</summary>
    private const int PausePart = 50;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(Interval, time);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            long start = time.GetTimestamp();
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            TimeSpan rest = time.GetElapsedTime(start) * PausePart;
            timer.Period = rest > Interval ? rest : Interval;
        }
    }
}
