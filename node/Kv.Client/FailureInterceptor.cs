using Grpc.Core;
using Grpc.Core.Interceptors;
using Kv.Client.Tls;

namespace Kv.Client;

/// <summary>Reports every failure as an <see cref="RpcException"/> with grpc-go's status code, because callers retry
/// on Unavailable. Grpc.Net.Client returns Internal for GOAWAY and failed handshakes, and throws other exception types
/// for a failed write or a disposed channel. It covers the asynchronous call types of etcd's API.</summary>
internal sealed class FailureInterceptor : Interceptor
{
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation) => Unary(() => continuation(request, context));

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation) =>
        ServerStreaming(() => continuation(request, context));

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncDuplexStreamingCallContinuation<TRequest, TResponse> continuation) =>
        DuplexStreaming(() => continuation(context));

    public static AsyncUnaryCall<TResponse> Unary<TResponse>(Func<AsyncUnaryCall<TResponse>> start)
    {
        AsyncUnaryCall<TResponse> call = Start(start);
        return new(
            TranslateAsync(call.ResponseAsync),
            _ => TranslateAsync(call.ResponseHeadersAsync),
            _ => Translate(call.GetStatus()),
            _ => call.GetTrailers(),
            _ => call.Dispose(),
            call);
    }

    public static AsyncServerStreamingCall<TResponse> ServerStreaming<TResponse>(
        Func<AsyncServerStreamingCall<TResponse>> start)
    {
        AsyncServerStreamingCall<TResponse> call = Start(start);
        return new(
            new Reader<TResponse>(call.ResponseStream),
            _ => TranslateAsync(call.ResponseHeadersAsync),
            _ => Translate(call.GetStatus()),
            _ => call.GetTrailers(),
            _ => call.Dispose(),
            call);
    }

    public static AsyncDuplexStreamingCall<TRequest, TResponse> DuplexStreaming<TRequest, TResponse>(
        Func<AsyncDuplexStreamingCall<TRequest, TResponse>> start)
    {
        AsyncDuplexStreamingCall<TRequest, TResponse> call = Start(start);
        return new(
            new Writer<TRequest>(call.RequestStream),
            new Reader<TResponse>(call.ResponseStream),
            _ => TranslateAsync(call.ResponseHeadersAsync),
            _ => Translate(call.GetStatus()),
            _ => call.GetTrailers(),
            _ => call.Dispose(),
            call);
    }

    private static T Start<T>(Func<T> start)
    {
        try
        {
            return start();
        }
        catch (ObjectDisposedException fault)
        {
            throw Replace(fault)!;
        }
    }

    private static async Task<T> TranslateAsync<T>(Task<T> operation)
    {
        try
        {
            return await operation.ConfigureAwait(false);
        }
        catch (Exception fault) when (Replace(fault) is { } replacement)
        {
            throw replacement;
        }
    }

    private static RpcException? Replace(Exception fault) => fault switch
    {
        RpcException failure when Translate(failure.Status) is var status && !status.Equals(failure.Status) =>
            new(status, failure.Trailers),
        IOException or HttpRequestException or ObjectDisposedException =>
            new(Translate(new Status(StatusCode.Internal, fault.Message, fault))),
        _ => null,
    };

    private static Status Translate(Status status) => (status.StatusCode, status.DebugException) switch
    {
        (StatusCode.DeadlineExceeded, var cause) when string.IsNullOrEmpty(status.Detail) =>
            new(StatusCode.DeadlineExceeded, "context deadline exceeded", cause),
        (StatusCode.Cancelled, _) when status.Detail == "No grpc-status found on response." =>
            new(StatusCode.Internal, "server closed the stream without sending trailers"),
        (StatusCode.Cancelled, _) when status.Detail.StartsWith("Bad gRPC response.", StringComparison.Ordinal) =>
            new(StatusCode.Unknown, status.Detail),
        (StatusCode.Internal, ObjectDisposedException cause) =>
            new(StatusCode.Cancelled, "the call or its channel is closed", cause),
        (StatusCode.Internal or StatusCode.Unavailable, (IOException or HttpRequestException) and var cause) =>
            new(IsProtocolError(cause) ? status.StatusCode : StatusCode.Unavailable, Describe(cause), cause),
        _ => status,
    };

    // A server that shuts down sends GOAWAY with error code 0.
    private static bool IsProtocolError(Exception? fault) => fault is not null
        && (fault is HttpProtocolException { ErrorCode: > 0 } || IsProtocolError(fault.InnerException));

    private static string Describe(Exception fault) =>
        fault.InnerException is { } inner && inner.Message != fault.Message
            ? $"{fault.Message} {HandshakeFaults.CauseOf(inner).Message}"
            : fault.Message;

    private sealed class Reader<T>(IAsyncStreamReader<T> inner) : IAsyncStreamReader<T>
    {
        public T Current => inner.Current;

        public Task<bool> MoveNext(CancellationToken cancellationToken) =>
            TranslateAsync(Start(() => inner.MoveNext(cancellationToken)));
    }

    private sealed class Writer<T>(IClientStreamWriter<T> inner) : IClientStreamWriter<T>
    {
        public WriteOptions? WriteOptions
        {
            get => inner.WriteOptions;
            set => inner.WriteOptions = value;
        }

        public Task WriteAsync(T message) => WriteAsync(message, CancellationToken.None);

        public async Task WriteAsync(T message, CancellationToken cancellationToken)
        {
            try
            {
                await inner.WriteAsync(message, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception fault) when (Replace(fault) is { } replacement)
            {
                throw replacement;
            }
        }

        public Task CompleteAsync() => Start(inner.CompleteAsync);
    }
}
