using Google.Protobuf;
using Grpc.Core;

namespace Kv.Ctl.Connections;

/// <summary>Describes an <see cref="Rpc"/> to the gRPC library. The marshallers enforce --max-request-bytes and
/// --max-recv-bytes with etcdctl's error messages, because the library's limits do not report the message's size.
/// </summary>
internal sealed class MethodFactory(int sendBytesMax, int receiveBytesMax)
{
    /// <summary>All unary methods get the same type, because each pair of message types adds many of the library's
    /// types to the native program.</summary>
    public Method<IMessage, IMessage> Unary<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc)
        where TRequest : class, IMessage
        where TResponse : class, IMessage, new() =>
        Create<IMessage>(MethodType.Unary, rpc.Service, rpc.Name, () => new TResponse());

    public Method<IMessage, TResponse> Streaming<TRequest, TResponse>(MethodType type, Rpc<TRequest, TResponse> rpc)
        where TRequest : class, IMessage
        where TResponse : class, IMessage, new() => Create(type, rpc.Service, rpc.Name, () => new TResponse());

    private static void Check(string action, int bytes, int max)
    {
        if (bytes > max)
        {
            throw new RpcException(
                new Status(StatusCode.ResourceExhausted, $"{action} message larger than max ({bytes} vs. {max})"));
        }
    }

    private Method<IMessage, T> Create<T>(MethodType type, string service, string name, Func<T> createResponse)
        where T : class, IMessage => new(
        type,
        service,
        name,
        new Marshaller<IMessage>(Serialize, _ => throw new NotSupportedException()),
        new Marshaller<T>(Serialize, input => Deserialize(input, createResponse())));

    private void Serialize(IMessage message, SerializationContext output)
    {
        int bytes = message.CalculateSize();
        Check("trying to send", bytes, sendBytesMax);
        output.SetPayloadLength(bytes);
        message.WriteTo(output.GetBufferWriter());
        output.Complete();
    }

    private T Deserialize<T>(DeserializationContext input, T message)
        where T : class, IMessage
    {
        Check("grpc: received", input.PayloadLength, receiveBytesMax);
        message.MergeFrom(input.PayloadAsReadOnlySequence());
        return message;
    }
}
