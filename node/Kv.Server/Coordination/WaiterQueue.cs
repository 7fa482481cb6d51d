using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Server.Coordination;

/// <summary>A queue of waiters, stored as keys under a prefix and ordered by create revision, so the order never
/// changes. Each waiter watches only the key before its own, so deleting a key wakes only one waiter.
/// <code>
///   lock/31  created at 7    first
///   lock/2a  created at 9    watches lock/31
///   lock/4c  created at 12   watches lock/2a, then lock/31 if lock/2a is deleted first
/// </code>
/// etcd's client library uses the same keys, so its users share the queue with callers of these
/// services.</summary>
/// <param name="store">Calls the API with the waiter's credentials.</param>
internal sealed class WaiterQueue(LocalStoreClient store, ByteString name)
{
    private const byte Separator = (byte)'/';

    private readonly ByteString _prefix = ByteString.CopyFrom([.. name.Span, Separator]);

    /// <summary>The key that represents a lease in this queue.</summary>
    public ByteString KeyOf(long lease) => ByteString.CopyFrom([.. _prefix.Span, .. HexOf(lease)]);

    /// <summary>Reads the oldest key. The response is empty if the queue is empty.</summary>
    public Task<RangeResponse> FirstAsync(CancellationToken cancellationToken) =>
        store.RangeAsync(First(), cancellationToken);

    /// <summary>Builds the request for the oldest key.</summary>
    public RangeRequest First() => Oldest(RangeRequest.Types.SortOrder.Ascend, createdMax: 0);

    /// <summary>Waits until every key created before the given revision has been deleted.</summary>
    public async Task UntilFirstAsync(long revision, CancellationToken cancellationToken)
    {
        while (true)
        {
            RangeRequest before = Oldest(RangeRequest.Types.SortOrder.Descend, createdMax: revision - 1);
            before.KeysOnly = true; // the response is held during the wait
            RangeResponse response = await store.RangeAsync(before, cancellationToken);
            if (response.Kvs.Count == 0)
                return;
            await UntilDeletedAsync(response.Kvs[0].Key, response.Header.Revision, cancellationToken);
        }
    }

    /// <summary>Waits for the first put under the prefix after the given revision.</summary>
    public async Task<WatchedKey> NextPutAsync(long revision, CancellationToken cancellationToken)
    {
        using var events = new KeyEventReader(store, _prefix, EndOf(_prefix), revision + 1, cancellationToken);
        while (true)
        {
            WatchedKey next = await events.NextAsync();
            if (!next.IsDeleted)
                return next;
        }
    }

    private static byte[] HexOf(long lease) => System.Text.Encoding.ASCII.GetBytes(lease < 0
        ? $"-{unchecked((ulong)-lease):x}"
        : $"{lease:x}");

    // The range end for a prefix. The prefix ends in a slash, so incrementing the last byte cannot overflow.
    private static ByteString EndOf(ByteString prefix) =>
        ByteString.CopyFrom([.. prefix.Span[..^1], Separator + 1]);

    private RangeRequest Oldest(RangeRequest.Types.SortOrder order, long createdMax) => new()
    {
        Key = _prefix,
        RangeEnd = EndOf(_prefix),
        SortTarget = RangeRequest.Types.SortTarget.Create,
        SortOrder = order,
        Limit = 1,
        MaxCreateRevision = createdMax,
    };

    private async Task UntilDeletedAsync(ByteString key, long revision, CancellationToken cancellationToken)
    {
        using var events = new KeyEventReader(store, key, ByteString.Empty, revision + 1, cancellationToken);
        while (!(await events.NextAsync()).IsDeleted)
        {
        }
    }
}
