using Kv.Grpc;
using Kv.Server.Heap;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Calls;

/// <summary>Reserves what a deletion or a transaction will need when it is applied: the references of its response, and
/// its tombstones until they are in the database file. This must come before the Raft log. An applied write cannot be
/// rejected any more, and an entry that exhausts the heap would abort every member, again at every restart.</summary>
/// <param name="rowBytesMax">The size of the largest request, which no row exceeds by much.</param>
internal sealed class WriteAdmission(MvccStore store, CallBudget budget, int rowBytesMax, ILogger log)
{
    // A deletion up to this divisor of the heap's limit needs no reservation, so that a full member can be emptied.
    // Those cannot pile up, because the apply thread waits for the database file when its batch is full.
    private const int SmallDeletionPart = 32;

    private const long LogIntervalMilliseconds = 2000;

    private long _quietUntil;

    private long SmallDeletionBytes => budget.Memory.HeapBytes / SmallDeletionPart;

    /// <summary>Admits most writes. The others need <see cref="AdmitAsync"/>.</summary>
    public bool TryAdmit(ReadOnlySpan<byte> request, bool isTxn, GrpcCall call)
    {
        RequestCost cost = Measure(request, isTxn, RequestCost.QuickKeysMax);
        return !cost.IsLong && cost.DeletionBytes <= SmallDeletionBytes && !MayExceedMessage(cost)

            && call.Memory.TryRaise(cost.ReadBytes);
    }

    /// <summary>Measures all keys of the write, and waits for its memory.</summary>
    public async ValueTask<KvError> AdmitAsync(ReadOnlyMemory<byte> request, bool isTxn, GrpcCall call)
    {
        RequestCost cost = await LongReadLane.Shared.RunAsync(
            () => Measure(request.Span, isTxn, keysMax: int.MaxValue), call.CancellationToken);
        if (cost.ResponseBytes > store.AnswerBytesMax / 2)
            return KvError.AnswerTooLarge;
        long deletionBytes = cost.DeletionBytes > SmallDeletionBytes ? cost.DeletionBytes : 0;
        if (!await call.TryReserveAsync(cost.ReadBytes + deletionBytes))
        {
            if (!call.IsAbandoned)
                Report(cost);
            return KvError.Overloaded;
        }

        bool isTooLarge = MayExceedMessage(cost) && await LongReadLane.Shared.RunAsync(
            () => (isTxn ? AnswerMeasure.OfTxn(store, request.Span) : AnswerMeasure.OfDelete(store, request.Span))
                > AnswerSize.BytesMax,
            call.CancellationToken);
        return isTooLarge ? KvError.AnswerTooLarge : KvError.None;
    }

    private bool MayExceedMessage(in RequestCost cost) => cost.Rows > AnswerSize.BytesMax / rowBytesMax;

    private RequestCost Measure(ReadOnlySpan<byte> request, bool isTxn, long keysMax) =>
        isTxn ? RequestCost.OfTxn(store, request, keysMax) : RequestCost.OfDelete(store, request, keysMax);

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
