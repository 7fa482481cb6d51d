using Kv.Store.Watching;

namespace Kv.Server.Maintenance;

/// <summary>Ticks the watch hub, which uses the elapsed time to send progress notifications.</summary>
internal sealed class WatchTicker(WatchHub hub, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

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
