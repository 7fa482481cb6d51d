using System.Diagnostics;
using Kv.Server.Metrics;
using Kv.Store.Watching;

namespace Kv.Server.Observers;

/// <summary>Times responses on watch streams. One clock read marks both the end of a response and the start of the
/// next. Thread-safe.</summary>
internal sealed class WatchObserver(WatchMetrics metrics, RequestMetrics requests)
{
    /// <summary>Returns the start timestamp for the next response.</summary>
    public static long Begin() => Stopwatch.GetTimestamp();

    /// <summary>Records that the connection accepted a response, and returns the current timestamp.</summary>
    public long OnSent(WatchOutput output, long begunAt)
    {
        long now = Stopwatch.GetTimestamp();
        TimeSpan took = Stopwatch.GetElapsedTime(begunAt, now);
        if (output.EventCount > 0)
        {
            metrics.SendEvents.Observe(took);
            metrics.SendPerEvent.Observe(took / output.EventCount);
        }
        else if (output.IsProgress)
        {
            metrics.SendProgress.Observe(took);
        }
        else
        {
            metrics.SendControl.Observe(took);
        }

        return now;
    }

    /// <summary>The client sent a malformed request.</summary>
    public void OnReceiveFailed() => requests.StreamFailures.With("watch", "receive").Increment();
}
