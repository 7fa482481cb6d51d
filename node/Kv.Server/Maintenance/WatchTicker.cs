using Kv.Store.Watching;

namespace Kv.Server.Maintenance;

/// <summary>Ticks the watch hub, which uses the elapsed time to send progress notifications.</summary>
internal sealed class WatchTicker(WatchHub hub, TimeProvider time)
{
    // Each tick wakes the hub's thread, so notifications that are minutes apart get fewer.
    private TimeSpan Interval =>
        TimeSpan.FromMilliseconds(hub.Limits.ProgressInterval >= TimeSpan.FromMinutes(1) ? 1000 : 100);

    /// <summary>Returns when the node stops.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        long start = time.GetTimestamp();
        using var timer = new PeriodicTimer(Interval, time);
        try
        {
            while (await timer.WaitForNextTickAsync(cancellationToken))
                hub.Tick(time.GetElapsedTime(start));
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
    }
}
