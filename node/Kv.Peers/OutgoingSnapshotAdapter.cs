using Kv.Raft;
using Kv.Replication;

namespace Kv.Peers;

/// <summary>Adapts the replica's outgoing snapshot to the transport's interface.</summary>
internal sealed class OutgoingSnapshotAdapter(OutgoingSnapshot snapshot) : IOutgoingSnapshot
{
    public Message Message => snapshot.Message;

    public long Bytes => snapshot.Bytes;

    public int Read(long offset, Span<byte> destination) => snapshot.Read(offset, destination);

    public void Dispose() => snapshot.Dispose();
}
