using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.Differential;

/// <summary>One watcher on a stream of its own. It uses progress requests to learn that it has all events up to a
/// revision, so it never has to guess from silence.</summary>
internal sealed class Watcher : IAsyncDisposable
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(20);

    private static readonly byte[] ProgressRequest = new WatchRequest { ProgressRequest = new() }.ToByteArray();

    private readonly Server _server;
    private readonly RawStream _stream;
    private long _startRevision;

    private Watcher(Server server, WatchCreateRequest request)
    {
        _server = server;
        _stream = server.OpenWatchStream();
        Log = new WatchLog(request);
    }

    public WatchLog Log { get; }

    /// <summary>Creates the watcher. The server must have applied all writes so far.</summary>
    public static async Task<Watcher> OpenAsync(Server server, WatchCreateRequest request)
    {
        var watcher = new Watcher(server, request);
        await watcher.SendAsync(new WatchRequest { CreateRequest = request }.ToByteArray());
        WatchResponse? created = await watcher.NextAsync(Server.WaitMax);
        Assert.True(created is { Created: true }, $"{server} has not created the watcher {request}: {created}");
        watcher._startRevision = request.StartRevision > 0 ? request.StartRevision : created.Header.Revision + 1;
        watcher.Log.Add(created);
        return watcher;
    }

    /// <summary>Returns all events from the request's start up to the server's current revision.</summary>
    public static async Task<WatchLog> ReplayAsync(Server server, WatchCreateRequest request, long currentRevision)
    {
        await using Watcher watcher = await OpenAsync(server, request);
        await watcher.ReadUntilAsync(currentRevision);
        return watcher.Log;
    }

    /// <summary>Reads until all events up to the revision have arrived, or the server cancels the watcher.</summary>
    public async Task ReadUntilAsync(long revision)
    {
        // etcd reports no progress before the watcher's start.
        if (revision < _startRevision)
            return;
        var waited = Stopwatch.StartNew();
        while (!Log.IsCanceled && Log.ProgressRevision < revision)
        {
            Assert.True(waited.Elapsed < Server.WaitMax, $"At {_server}, {Log.Request} has not reached {revision}.");

            // etcd ignores the request while the watcher is catching up, so the request is repeated.
            await SendAsync(ProgressRequest);
            while (Log.ProgressRevision < revision && await NextAsync(ProgressInterval) is { } response)
                Log.Add(response);
        }
    }

    public ValueTask DisposeAsync() => _stream.DisposeAsync();

    private Task SendAsync(byte[] request) => _stream.SendAsync(request).WaitAsync(Server.WaitMax);

    private async Task<WatchResponse?> NextAsync(TimeSpan within)
    {
        if (await _stream.NextAsync(within) is { } message)
            return WatchResponse.Parser.ParseFrom(message);
        if (_stream.Ended.IsCompleted)
            Assert.Fail($"{_server} has ended the stream of {Log.Request}: {(await _stream.Ended).Detail}");
        return null;
    }
}
