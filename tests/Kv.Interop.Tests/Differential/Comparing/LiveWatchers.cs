using Etcdserverpb;

namespace Kv.Interop.Tests.Differential;

/// <summary>The watchers that are open while the operations of a round run.</summary>
internal sealed class LiveWatchers : IAsyncDisposable
{
    private readonly List<(Server Server, Watcher Watcher)> _open = [];

    public IReadOnlyList<WatchLog> Logs => [.. _open.Select(each => each.Watcher.Log)];

    public async Task OpenAsync(Server server, WatchCreateRequest request)
    {
        await server.CatchUpAsync();
        _open.Add((server, await Watcher.OpenAsync(server, request)));
    }

    /// <summary>Waits for all events up to the revision. Call this before each compaction too, because a compaction
    /// would cancel a watcher that lags, or take the previous values from its events.</summary>
    public Task ReadUntilAsync(long revision) =>
        Task.WhenAll(_open.Select(each => each.Watcher.ReadUntilAsync(revision)));

    public void MustMatch(IReadOnlyList<WatchLog> expected)
    {
        foreach ((WatchLog log, (Server server, Watcher watcher)) in expected.Zip(_open))
            log.MustMatch(watcher.Log, server);
    }

    public async ValueTask DisposeAsync()
    {
        foreach ((_, Watcher watcher) in _open)
            await watcher.DisposeAsync();
    }
}
