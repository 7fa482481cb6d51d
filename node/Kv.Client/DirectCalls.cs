using System.Runtime.CompilerServices;
using Grpc.Core;
using Grpc.Net.Client;

namespace Kv.Client;

/// <summary>Starts the calls of a <see cref="ClientChannel"/> without virtual dispatch, for programs that run only for
/// milliseconds. The methods of <see cref="CallInvoker"/> are generic and virtual, so a native program builds the
/// library's types at run time for each pair of message types. A direct call lets the compiler build them.
/// <para>The library's invoker is internal, so it is named by its text. If a new version renames it, every call fails,
/// and so do the tests.</para></summary>
public sealed class DirectCalls(GrpcChannel channel)
{
    private const string Invoker = "Grpc.Net.Client.Internal.HttpClientCallInvoker, Grpc.Net.Client";

    public AsyncUnaryCall<TResponse> Unary<TRequest, TResponse>(
        Method<TRequest, TResponse> method, CallOptions options, TRequest request)
        where TRequest : class
        where TResponse : class => FailureInterceptor.Unary(
        () => AsyncUnaryCall(channel.CreateCallInvoker(), method, host: null, options, request));

    public AsyncServerStreamingCall<TResponse> ServerStreaming<TRequest, TResponse>(
        Method<TRequest, TResponse> method, CallOptions options, TRequest request)
        where TRequest : class
        where TResponse : class => FailureInterceptor.ServerStreaming(
        () => AsyncServerStreamingCall(channel.CreateCallInvoker(), method, host: null, options, request));

    public AsyncDuplexStreamingCall<TRequest, TResponse> DuplexStreaming<TRequest, TResponse>(
        Method<TRequest, TResponse> method, CallOptions options)
        where TRequest : class
        where TResponse : class => FailureInterceptor.DuplexStreaming(
        () => AsyncDuplexStreamingCall(channel.CreateCallInvoker(), method, host: null, options));

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        [UnsafeAccessorType(Invoker)] object invoker,
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request)
        where TRequest : class
        where TResponse : class;

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        [UnsafeAccessorType(Invoker)] object invoker,
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request)
        where TRequest : class
        where TResponse : class;

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        [UnsafeAccessorType(Invoker)] object invoker,
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options)
        where TRequest : class
        where TResponse : class;
}
