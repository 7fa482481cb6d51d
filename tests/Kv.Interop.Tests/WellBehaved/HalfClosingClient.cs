using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.WellBehaved;

/// <summary>Opens a stream for each watcher, and closes it as jetcd does: it cancels the watcher and half-closes the
/// stream, but never resets it.</summary>
public sealed class HalfClosingClient(SingleConnection connection)
    : WellBehavedClient(connection, TimeSpan.FromMilliseconds(250))
{
    private readonly List<Task<RawAnswer>> _ends = [];

    /// <summary>Creates and closes one watcher. The returned task completes if the member ends the stream.</summary>
    public static async Task<Task<RawAnswer>> WatchAndCloseAsync(
        SingleConnection connection, CancellationToken cancellationToken)
    {
        OpenCall call = connection.Open("Watch/Watch");
        try
        {
            var create = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("unchanged") };
            await call.SendAsync(new WatchRequest { CreateRequest = create }, cancellationToken);
            WatchResponse created = await call.ReadAsync<WatchResponse>(cancellationToken);
            if (created.Canceled)
                throw new ApiException(0, created.CancelReason);

            var cancel = new WatchCancelRequest { WatchId = created.WatchId };
            await call.SendAsync(new WatchRequest { CancelRequest = cancel }, cancellationToken);
            call.HalfClose();
            WatchResponse last = await call.ReadAsync<WatchResponse>(cancellationToken);
            if (last.CompactRevision > 0)
                last = await call.ReadAsync<WatchResponse>(cancellationToken); // As in etcd, the request is answered.
            Assert.True(last.Canceled);
            return EndAsync(call);
        }
        catch
        {
            call.Dispose();
            throw;
        }
    }

    protected override async Task<bool> RoundAsync()
    {
        _ends.Add(await WatchAndCloseAsync(Connection, Stuck));

        // This throws if the member reset a stream instead of ending it with a status.
        foreach (Task<RawAnswer> end in _ends.FindAll(each => each.IsCompleted))
        {
            await end;
            _ends.Remove(end);
        }

        return true;
    }

    // etcd never ends the stream. The read then ends with the connection.
    private static async Task<RawAnswer> EndAsync(OpenCall call)
    {
        using (call)
            return await call.ReadEndAsync(CancellationToken.None);
    }
}
