using Grpc.Core;

namespace Kv.Grpc;

/// <summary>The handler for the calls of one path.</summary>
internal abstract class MethodEntry(GrpcMethod method, Action<string, Exception>? faulted)
{
    public GrpcMethod Method => method;

    /// <summary>Whether the method streams. A streaming call may still be in use after its handler returns, so its
    /// objects are not reused, except by <see cref="RawDuplexEntry"/>.</summary>
    public bool IsStreaming => method.Type != MethodType.Unary;

    /// <summary>Handles a call. Returns <see cref="GrpcCall.Waiting"/> if the call was parked in
    /// <see cref="WaitingCalls"/>. Never throws.</summary>
    public abstract Task InvokeAsync(GrpcCall call);

    protected void Fail(GrpcCall call, Exception thrown)
    {
        if (call.Fail(thrown) is { } fault)
            faulted?.Invoke(method.Path, fault);
    }
}
