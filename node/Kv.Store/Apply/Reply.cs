using Google.Protobuf;

namespace Kv.Store;

/// <summary>The response that the apply thread produces for a waiting request. Hot-path requests get encoded bytes.
/// Other requests get a message, whose header the gRPC service fills in. The object is reused with its proposal.
/// </summary>
public sealed class Reply
{
    /// <summary>The response of a request that is not on the hot path; null if it has none.</summary>
    public IMessage? Message { get; set; }

    /// <summary>The store's revision right after the request was applied; 0 if it was not.</summary>
    public long Revision { get; set; }

    /// <summary>The branches that a transaction took; see <see cref="TxnEvaluator.CopyPath"/>.</summary>
    public IReadOnlyList<bool>? TxnPath { get; set; }

    /// <summary>The encoded response of a hot-path request.</summary>
    public ResponseBuffer Writer { get; } = new();

    public void Clear()
    {
        (Message, Revision, TxnPath) = (null, 0, null);
        Writer.Dispose();
    }
}
