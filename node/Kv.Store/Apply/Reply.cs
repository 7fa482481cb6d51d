using Google.Protobuf;

namespace Kv.Store;

/// <summary>The response that the apply thread produces for a waiting request. Hot-path requests get encoded bytes.
/// Other requests get a message, whose header the gRPC service fills in. The object is reused with its proposal.
/// </summary>
public sealed class Reply(IResponseBudget? budget = null)
{
    /// <summary>The encoded response of a hot-path request.</summary>
    public ReadOnlySpan<byte> Encoded => Writer.Written.Span;

    /// <summary>The response of a request that is not on the hot path; null if it has none.</summary>
    public IMessage? Message { get; set; }

    /// <summary>The store's revision right after a request that is not on the hot path was applied.</summary>
    public long Revision { get; set; }

    /// <summary>The buffer into which the response is encoded.</summary>
    public ResponseBuffer Writer { get; } = new(budget);

    public void Clear()
    {
        Message = null;
        Writer.Clear();
    }
}
