using Grpc.Core;
using Kv.Operator.Tests.Scenarios;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Stands for the name that leads clients to a site. Each call goes to a member that serves there.</summary>
internal sealed class SiteRoute(ScenarioCluster first) : CallInvoker
{
    private volatile ScenarioCluster _target = first;

    public ScenarioCluster Target
    {
        get => _target;
        set => _target = value;
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        throw new NotSupportedException();

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        Resolve().AsyncUnaryCall(method, host, options, request);

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        throw new NotSupportedException();

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) => throw new NotSupportedException();

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) =>
        Resolve().AsyncDuplexStreamingCall(method, host, options);

    private CallInvoker Resolve()
    {
        ScenarioCluster site = _target;
        return site.Serving() is [var member, ..]
            ? site.Channels.For(member)
            : throw new RpcException(new Status(StatusCode.Unavailable, $"No member of {site.Name} serves."));
    }
}
