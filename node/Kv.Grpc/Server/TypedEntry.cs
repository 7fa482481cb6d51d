using System.Diagnostics.CodeAnalysis;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Grpc;

/// <summary>Passes an admitted call to the ASP.NET Core application, where Grpc.AspNetCore runs its method. The call
/// then ends in the same way as a raw one, so both have the same status texts, metrics and logs.</summary>
internal sealed class TypedEntry(
    GrpcMethod method, Func<IFeatureCollection, Task> application, Action<string, Exception>? faulted)
    : MethodEntry(method, faulted)
{
    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Top of a call: whatever a method throws ends this call and no other.")]
    public override async Task InvokeAsync(GrpcCall call)
    {
        try
        {
            var features = new TypedCallFeatures(call);
            await application(features);

            // Grpc.AspNetCore catches the method's exceptions and records them in its own context.
            ServerCallContext outcome = features.GetRequiredFeature<IServerCallContextFeature>().ServerCallContext;
            if (outcome.Status.StatusCode == StatusCode.OK)
                call.Finish(call.Status);
            else if (outcome.Status is { StatusCode: StatusCode.Unknown, DebugException: { } fault })
                Fail(call, fault);
            else
                Fail(call, new RpcException(outcome.Status, outcome.ResponseTrailers));
        }
        catch (Exception thrown)
        {
            Fail(call, thrown);
        }
    }
}
