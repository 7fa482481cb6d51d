using Grpc.Core;

namespace Kv.Grpc;

/// <summary>Observes the start and end of each call for metrics and logs, and may reject a call. It runs on the thread
/// that serves the call, so it must be fast and must not block.</summary>
public interface ICallObserver
{
    /// <summary>Called before the handler. A status other than OK ends the call with that status.</summary>
    Status OnBegun(GrpcCall call);

    /// <summary>Called when the call has ended. The response may not have reached the client yet.</summary>
    void OnEnded(GrpcCall call, Status status);

    /// <summary>Called for each response of a streaming method.</summary>
    void OnSent(GrpcCall call, long bytes);

    /// <summary>Called instead of the others for a call that is not admitted. Only its headers and its client are
    /// known.</summary>
    void OnRefused(GrpcCall call, GrpcMethod method, Status status);
}
