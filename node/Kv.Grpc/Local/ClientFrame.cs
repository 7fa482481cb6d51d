using System.Buffers;
using Grpc.Core;
using Kv.Grpc.Wire;

namespace Kv.Grpc.Local;

/// <summary>Serializes a request message with its gRPC prefix. The serializer usually announces the length first, so
/// the buffer rarely has to grow.</summary>
internal sealed class ClientFrame : SerializationContext
{
    private const int UnknownLength = 256;

    private ArrayBufferWriter<byte>? _buffer;

    public static ReadOnlyMemory<byte> Of<T>(Marshaller<T> marshaller, T message)
    {
        var frame = new ClientFrame();
        marshaller.ContextualSerializer(message, frame);
        return frame.Finish();
    }

    public override void SetPayloadLength(int payloadLength) => Begin(payloadLength);

    public override IBufferWriter<byte> GetBufferWriter() => _buffer ?? Begin(UnknownLength);

    public override void Complete(byte[] payload) => Begin(payload.Length).Write(payload);

    public override void Complete()
    {
    }

    private ArrayBufferWriter<byte> Begin(int payloadLength)
    {
        _buffer = new ArrayBufferWriter<byte>(MessageFrame.PrefixBytes + payloadLength);
        _buffer.GetSpan(MessageFrame.PrefixBytes)[..MessageFrame.PrefixBytes].Clear();
        _buffer.Advance(MessageFrame.PrefixBytes);
        return _buffer;
    }

    private ReadOnlyMemory<byte> Finish()
    {
        ArrayBufferWriter<byte> buffer = _buffer ?? Begin(payloadLength: 0);
        int length = buffer.WrittenCount - MessageFrame.PrefixBytes;

        // The buffer is not shared, so the prefix can be written in place.
        Memory<byte> written = System.Runtime.InteropServices.MemoryMarshal.AsMemory(buffer.WrittenMemory);
        MessageFrame.WritePrefix(written.Span, isCompressed: false, (uint)length);
        return written;
    }
}
