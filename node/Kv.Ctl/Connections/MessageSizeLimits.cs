using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Kv.Ctl.Connections;

/// <summary>Enforces --max-request-bytes and --max-recv-bytes with etcdctl's error messages. The limits of
/// Grpc.Net.Client do not report the size of the message.</summary>
internal sealed class MessageSizeLimits(int sendBytesMax, int receiveBytesMax) : Interceptor
{
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation) => continuation(request, Limit(context));

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation) =>
        continuation(request, Limit(context));

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncDuplexStreamingCallContinuation<TRequest, TResponse> continuation) => continuation(Limit(context));

    private static void Check(string action, int bytes, int max)
    {
        if (bytes > max)
        {
            throw new RpcException(
                new Status(StatusCode.ResourceExhausted, $"{action} message larger than max ({bytes} vs. {max})"));
        }
    }

    private ClientInterceptorContext<TRequest, TResponse> Limit<TRequest, TResponse>(
        ClientInterceptorContext<TRequest, TResponse> context)
        where TRequest : class
        where TResponse : class
    {
        Method<TRequest, TResponse> given = context.Method;
        var limited = new Method<TRequest, TResponse>(
            given.Type, given.ServiceName, given.Name, Limit(given.RequestMarshaller), Limit(given.ResponseMarshaller));
        return new(limited, context.Host, context.Options);
    }

    private Marshaller<T> Limit<T>(Marshaller<T> marshaller) => new(
        (message, output) =>
        {
            Check("trying to send", ((IMessage)message!).CalculateSize(), sendBytesMax);
            marshaller.ContextualSerializer(message, output);
        },
        input =>
        {
            Check("grpc: received", input.PayloadLength, receiveBytesMax);
            return marshaller.ContextualDeserializer(input);
        });
}
