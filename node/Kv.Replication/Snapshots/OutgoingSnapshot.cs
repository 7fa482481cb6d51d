using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>A snapshot being sent to another member: the Raft message, followed by the database file at the message's
/// index. It pins that version's pages until it is disposed. Not thread-safe.</summary>
public sealed class OutgoingSnapshot : IDisposable
{
    private readonly StoreSnapshot _store;

    private OutgoingSnapshot(Message message, StoreSnapshot store)
    {
        Message = message;
        _store = store;
    }

    /// <summary>The snapshot message, with the index, term and membership of the data, and the v2 store that etcd up to
    /// 3.6 expects.</summary>
    public Message Message { get; }

    public NodeId To => Message.To;

    /// <summary>The size of the database file that follows the message.</summary>
    public long Bytes => _store.Bytes;

    /// <summary>Reads the file from <paramref name="offset"/> into <paramref name="destination"/>. Returns a short
    /// count only at the end.</summary>
    public int Read(long offset, Span<byte> destination) => _store.Read(offset, destination);

    public void Dispose() => _store.Dispose();

    /// <summary>Opens a snapshot for a Raft message, which gives the recipient and the minimum index. The snapshot's
    /// metadata is read from the store. Returns null if the store is behind that index, or its term is unknown or later
    /// than the message's.</summary>
    internal static OutgoingSnapshot? Begin(Backend backend, Message request)
    {
        var store = StoreSnapshot.Begin(backend);
        if (store.Index < request.Snapshot!.Id.Index || store.Term == 0 || store.Term > request.Term)
        {
            store.Dispose();
            return null;
        }

        var id = new EntryId(store.Term, store.Index);
        Message message = request.With(new Snapshot(id, ConfStates.Of(store), store.ToV2StoreJson()));
        return new OutgoingSnapshot(message, store);
    }
}
