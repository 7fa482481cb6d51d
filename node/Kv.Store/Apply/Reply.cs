using System.Buffers;
using Google.Protobuf;

namespace Kv.Store;

/// <summary>The response that the apply thread produces for a waiting request. Hot-path requests get encoded bytes.
/// Other requests get a message, whose header the gRPC service fills in. The object is reused with its proposal.
/// </summary>
public sealed class Reply
{
    // A buffer that has grown beyond this size is not reused.
    private const int KeptBytesMax = 64 * 1024;

    private ArrayBufferWriter<byte> _encoded = new();

    /// <summary>The encoded response of a hot-path request.</summary>
    public ReadOnlySpan<byte> Encoded => _encoded.WrittenSpan;

    /// <summary>The response of a request that is not on the hot path; null if it has none.</summary>
    public IMessage? Message { get; set; }

    /// <summary>The store's revision right after a request that is not on the hot path was applied.</summary>
    public long Revision { get; set; }

    /// <summary>The buffer into which the response is encoded.</summary>
    public IBufferWriter<byte> Writer => _encoded;

    public void Clear()
    {
        Message = null;
        if (_encoded.Capacity > KeptBytesMax)
            _encoded = new ArrayBufferWriter<byte>();
        else
            _encoded.ResetWrittenCount();
    }
}
