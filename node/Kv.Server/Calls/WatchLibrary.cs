namespace Kv.Server.Calls;

/// <summary>How a client's library reacts when it has no right to a watcher. etcd never ends a watcher for that
/// reason, so the libraries disagree about it, and no single answer reaches the callers of all of them.</summary>
/// <param name="HidesCancellation">The library does not report that the server has canceled one watcher, so only the
/// end of the whole stream reaches its caller.</param>
/// <param name="HidesStreamEnd">The library opens a new stream after any error, so only a cancellation reaches its
/// caller.</param>
/// <param name="StallsAfterRefusal">After a new watcher was refused, the library waits in silence until the stream
/// ends.</param>
internal sealed record WatchLibrary(bool HidesCancellation, bool HidesStreamEnd, bool StallsAfterRefusal)
{
    private static readonly WatchLibrary Other = new(false, false, false);

    /// <summary>The name that each language's gRPC package puts into the user agent, and how the common libraries for
    /// etcd in that language behave. PlainClientTests and LastingRightsTests run them.</summary>
    private static readonly (string Agent, WatchLibrary Library)[] Known =
    [
        ("grpc-go", Other with { HidesCancellation = true }),
        ("grpc-python", Other with { HidesCancellation = true }),
        ("grpc-ruby", Other with { HidesCancellation = true, StallsAfterRefusal = true }),
        ("grpc-node", Other with { HidesStreamEnd = true, StallsAfterRefusal = true }),
    ];

    public static WatchLibrary Of(string userAgent)
    {
        foreach ((string agent, WatchLibrary library) in Known)
        {
            if (userAgent.Contains(agent, StringComparison.Ordinal))
                return library;
        }

        return Other;
    }
}
