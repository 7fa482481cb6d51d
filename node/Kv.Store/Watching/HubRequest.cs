namespace Kv.Store.Watching;

/// <summary>A request to the watch hub. The hub's thread handles requests and published changes in arrival order.
/// </summary>
internal abstract record HubRequest
{
    private HubRequest()
    {
    }

    public sealed record Create(WatchStream Stream, WatchCreate Watcher, string? Refusal) : HubRequest;

    public sealed record Cancel(WatchStream Stream, long WatchId) : HubRequest;

    public sealed record Progress(WatchStream Stream) : HubRequest;

    /// <summary>The stream's buffer has room for more events again.</summary>
    public sealed record Room(WatchStream Stream) : HubRequest;

    /// <summary>The client has sent its last request.</summary>
    public sealed record End(WatchStream Stream) : HubRequest;

    public sealed record Close(WatchStream Stream) : HubRequest;

    /// <summary>Users or roles have changed.</summary>
    /// <param name="OnBegun">Called before the first watcher is checked.</param>
    public sealed record CheckRights(Action OnBegun) : HubRequest;

    /// <summary>The time in which these suspended watchers could get their rights back has passed.</summary>
    public sealed record Recheck(WatchStream Stream, List<Watcher> Watchers) : HubRequest;

    public sealed record Tick(TimeSpan Now) : HubRequest;

    /// <summary>The revisions up to the given one were applied but not published.</summary>
    public sealed record Skip(long Revision) : HubRequest;
}
