using Kv.Raft;

namespace Kv.Peers;

/// <summary>A point-in-time view of the page file, to be sent to a peer. It is disposed when the transfer completes or
/// fails.</summary>
public interface IOutgoingSnapshot : IDisposable
{
    /// <summary>The Raft message that describes the snapshot: the page file's last applied entry, the membership at
    /// that entry, and the v2 store JSON that etcd 3.6 and older require.</summary>
    Message Message { get; }

    /// <summary>The length of the page file.</summary>
    long Bytes { get; }

    /// <summary>Reads from the page file and returns the byte count, which is 0 only at the end of the file.</summary>
    int Read(long offset, Span<byte> destination);
}
