using System.Buffers;

namespace Grpc.Core;

/// <summary>Receives a serialized message from a marshaller, either as an array or through a buffer writer.</summary>
public abstract class SerializationContext
{
    public abstract void Complete(byte[] payload);

    public abstract IBufferWriter<byte> GetBufferWriter();

    public abstract void SetPayloadLength(int payloadLength);

    public abstract void Complete();
}
