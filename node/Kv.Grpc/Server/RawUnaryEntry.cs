using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Grpc.Core;

namespace Kv.Grpc;

/// <summary>The fast path for unary methods that work on raw bytes. If the request has fully arrived and the handler
/// completes synchronously, the call runs without an allocation or a thread switch.</summary>
internal sealed class RawUnaryEntry(GrpcMethod method, RawUnaryMethod answer, Action<string, Exception>? faulted)
    : MethodEntry(method, faulted)
{
    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Top of a call: whatever a method throws ends this call and no other.")]
    public override Task InvokeAsync(GrpcCall call)
    {
        try
        {
            ReadOnlySequence<byte> request;
            if (call.WaitedFor is not null)
            {
                request = call.Requests.Message;
            }
            else if (call.Requests.TryReadOnly(out request))
            {
                call.CountReceived(request.Length);
            }
            else
            {
                call.IsAwaited = true;
                return ReadAndAnswerAsync(call);
            }

            ValueTask<Status> answered = answer(request, call, call.Reply);
            if (!answered.IsCompletedSuccessfully)
                return FinishAsync(call, answered);
            Status status = answered.Result;
            if (status.StatusCode == WaitingCalls.Waits.StatusCode)
                return GrpcCall.Waiting;
            Finish(call, status);
        }
        catch (Exception thrown)
        {
            Fail(call, thrown);
        }

        return Task.CompletedTask;
    }

    private static void Finish(GrpcCall call, in Status status)
    {
        call.Requests.Release();
        if (status.StatusCode == StatusCode.OK)
            call.FinishReply();
        call.Finish(status);
    }

    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Top of a call: whatever a method throws ends this call and no other.")]
    private async Task ReadAndAnswerAsync(GrpcCall call)
    {
        try
        {
            ReadOnlySequence<byte> request = await call.Requests.ReadOnlyAsync();
            call.CountReceived(request.Length);
            Finish(call, await answer(request, call, call.Reply));
        }
        catch (Exception thrown)
        {
            Fail(call, thrown);
        }
    }

    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Top of a call: whatever a method throws ends this call and no other.")]
    private async Task FinishAsync(GrpcCall call, ValueTask<Status> answered)
    {
        try
        {
            Finish(call, await answered);
        }
        catch (Exception thrown)
        {
            Fail(call, thrown);
        }
    }
}
