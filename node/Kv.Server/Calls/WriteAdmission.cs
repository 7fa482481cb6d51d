using Kv.Grpc;
using Kv.Server.Heap;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Calls;

/// <summary>Reserves the memory that a write will need when it is applied: the row references of its response, and its
/// tombstones until they are in the database file. This must happen before the write is proposed. A committed write
/// cannot be rejected, and an entry that exhausts the heap would abort every member, again at every restart.</summary>
/// <param name="rowBytesMax">The size of the largest request, which no row exceeds by much.</param>
internal sealed class WriteAdmission(MvccStore store, CallBudget budget, int rowBytesMax, ILogger log)
{
    // A deletion that needs at most 1/32 of the heap's limit reserves nothing, so that a full member can be emptied.
    // Such deletions cannot pile up, because the apply thread waits for the database file when its batch is full.
    private const int SmallDeletionPart = 32;

    private const long LogIntervalMilliseconds = 2000;

    private long _quietUntil;

    private long SmallDeletionBytes => budget.Memory.HeapBytes / SmallDeletionPart;

    /// <summary>The fast path, which never waits. If it returns false, call <see cref="AdmitAsync"/>.</summary>
    public bool TryAdmit(ReadOnlySpan<byte> request, RequestOpKind kind, GrpcCall call)
    {
        bool hasRoom = call.Account.Responses.HasRoom(0);
        if (kind == RequestOpKind.Put && hasRoom)
            return true;
        var cost = RequestCost.OfOperation(store, kind, request, RequestCost.QuickKeysMax);
        return !cost.IsLong && cost.DeletionBytes <= SmallDeletionBytes && !MayExceedMessage(cost)
            && (cost.Rows == 0 || hasRoom) && call.Memory.TryRaise(cost.ReadBytes);
    }

    /// <summary>Measures all keys of the write, and waits for its memory.</summary>
    public async ValueTask<KvError> AdmitAsync(ReadOnlyMemory<byte> request, RequestOpKind kind, GrpcCall call)
    {
        RequestCost cost = await LongReadLane.Shared.RunAsync(
            () => RequestCost.OfOperation(store, kind, request.Span, RequestCost.AllKeys), call);
        if (cost.IsTooLargeFor(store))
            return KvError.AnswerTooLarge;
        long deletionBytes = cost.DeletionBytes > SmallDeletionBytes ? cost.DeletionBytes : 0;
        long rowBytes = cost.Rows > 0 ? StoreResponses.TurnBytes : 0;
        if (!await call.TryReserveAsync(cost.ReadBytes + rowBytes + deletionBytes))
        {
            if (!call.IsAbandoned)
                Report(cost);
            return KvError.Overloaded;
        }

        bool isTooLarge = MayExceedMessage(cost) && await LongReadLane.Shared.RunAsync(
            () => AnswerMeasure.Of(store, kind, request.Span) > AnswerSize.BytesMax, call);
        return isTooLarge ? KvError.AnswerTooLarge : KvError.None;
    }

    private bool MayExceedMessage(in RequestCost cost) => cost.Rows > AnswerSize.BytesMax / rowBytesMax;

    private void Report(in RequestCost cost)
    {
        long now = Environment.TickCount64;
        if (cost.DeletedKeys == 0 || now < Volatile.Read(ref _quietUntil))
            return;
        Volatile.Write(ref _quietUntil, now + LogIntervalMilliseconds);
        MemoryLog.RejectedDeletion(
            log, cost.DeletedKeys, cost.DeletionBytes, budget.Memory.HeapBytes, GC.GetTotalMemory(false));
    }
}
