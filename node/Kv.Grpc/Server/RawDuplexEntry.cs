using System.Diagnostics.CodeAnalysis;

namespace Kv.Grpc;

/// <summary>The fast path for bidirectional streams that often carry only one message, as lease renewals do. For such a
/// stream, ASP.NET Core's routing and a new set of stream objects would cost much more than the message itself.
/// </summary>
internal sealed class RawDuplexEntry(GrpcMethod method, RawDuplexMethod serve, Action<string, Exception>? faulted)
    : MethodEntry(method, faulted)
{
    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Top of a call: whatever a method throws ends this call and no other.")]
    public override async Task InvokeAsync(GrpcCall call)
    {
        try
        {
            using (call.EndRequestsOn(call.TokenForTransportWaits))
                await serve(call);
            call.Finish(call.AreRequestsCancelled ? call.CancelledStatus : call.Status);
        }
        catch (Exception thrown)
        {
            Fail(call, thrown);
        }

        (call.Transport.Features as IResumableStream)?.AllowReuse(call);
    }
}
