using System.Diagnostics;
using Kv.Store.Watching;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Logging;

/// <summary>Logs when and why a watcher falls behind, and how that ends. Keys are not logged.</summary>
internal sealed partial class WatchDebugLog(ILogger log) : IWatchTrace
{
    public static WatchDebugLog? IfEnabled(ILogger log) =>
        log.IsEnabled(LogLevel.Debug) ? new WatchDebugLog(log) : null;

    public void OnChanged(WatcherChange change, long stream, long watchId, long nextRevision, long revision)
    {
        string state = change switch
        {
            WatcherChange.StartedInHistory => "behind: it starts at a past revision",
            WatcherChange.StreamFull => "behind: the client reads too slowly",
            WatcherChange.HubOverloaded => "behind: writes arrive faster than this member delivers events",
            WatcherChange.CaughtUp => "caught up",
            WatcherChange.Compacted => "cancelled: its next revision was compacted",
            _ => throw new UnreachableException($"Unexpected change {change}."),
        };
        WatcherChanged(state, stream, watchId, nextRevision, revision);
    }

    [LoggerMessage(LogLevel.Debug, "watch: watcher changed state")]
    private partial void WatcherChanged(string state, long stream, long watchId, long nextRevision, long revision);
}
