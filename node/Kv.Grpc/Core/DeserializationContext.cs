using System.Buffers;

namespace Grpc.Core;

/// <summary>Provides a serialized message to a marshaller. The sequence is the receive buffer itself and is valid only
/// until the deserializer returns.</summary>
public abstract class DeserializationContext
{
    public abstract int PayloadLength { get; }

    public abstract byte[] PayloadAsNewBuffer();

    public abstract ReadOnlySequence<byte> PayloadAsReadOnlySequence();
}
