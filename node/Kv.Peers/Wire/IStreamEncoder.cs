using System.Buffers;
using Kv.Raft;

namespace Kv.Peers.Wire;

/// <summary>Encodes one outgoing stream. Each connection needs its own encoder, because the encoding can depend on
/// earlier frames.</summary>
internal interface IStreamEncoder
{
    /// <summary>Returns the number of bytes written.</summary>
    long Write(IBufferWriter<byte> output, Message message);

    /// <summary>Writes a link heartbeat, which lets the receiver distinguish an idle link from a dead one.</summary>
    long WriteHeartbeat(IBufferWriter<byte> output);
}

/// <summary>Decodes one incoming stream, starting at its first byte.</summary>
internal interface IStreamDecoder
{
    /// <summary>Consumes the first frame in the buffer if it is complete.</summary>
    /// <param name="message">Null for a link heartbeat.</param>
    FrameOutcome TryRead(ref ReadOnlySequence<byte> received, out Message? message);
}

internal enum FrameOutcome
{
    /// <summary>One frame was consumed.</summary>
    Taken,

    /// <summary>More data is needed. Nothing was consumed.</summary>
    Incomplete,

    /// <summary>The peer violated the protocol, so the rest of the stream cannot be trusted.</summary>
    Malformed,
}
