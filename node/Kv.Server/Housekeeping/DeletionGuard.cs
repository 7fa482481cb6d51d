using Kv.Grpc;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Housekeeping;

/// <summary>Rejects deletions that would exhaust the heap. A deleted key takes more memory than a live one until it is
/// compacted. The check must come before the Raft log: a committed entry would abort every member, and again at every
/// restart. Thread-safe.</summary>
internal sealed class DeletionGuard(IHeap heap, CallBudget budget, TimeProvider time, ILogger log)
{
    // Divisors of the heap's limit: the size of a small deletion, and the history that a full heap still takes.
    private const int SmallPart = 32;
    private const int HistoryPart = 16;
    private const double UsableShare = 0.9;

    // An admitted deletion shows in the heap only when it is applied, so its memory is reserved until the period ends.
    // Each period has at most one collection and one log line.
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private long _periodStart = time.GetTimestamp();
    private long _reserved;
    private bool _hasCollected;
    private bool _hasLogged;
    private long _compactRevision;
    private long _keysWhileFull;

    public KvError Check(DeletionCost cost, long compactRevision)
    {
        bool isSmall = cost.Bytes <= heap.LimitBytes / SmallPart;
        if (cost.Keys == 0 || (isSmall && !budget.IsMemoryFull))
            return KvError.None;
        lock (_gate)
        {
            if (time.GetElapsedTime(_periodStart) >= Period)
                (_periodStart, _reserved, _hasCollected, _hasLogged) = (time.GetTimestamp(), 0, false, false);
            if (isSmall ? TryAddHistory(cost.Keys, compactRevision) : TryReserve(cost.Bytes))
                return KvError.None;
            if (!_hasLogged)
                MemoryLog.RejectedDeletion(log, cost.Keys, cost.Bytes, heap.LimitBytes, heap.UsedBytes);
            _hasLogged = true;
        }

        budget.CountRefusal(CallLimit.Bytes);
        return KvError.Overloaded;
    }

    // Deleting and compacting is the way out of a full heap, so each compaction allows some more deletions.
    private bool TryAddHistory(long keys, long compactRevision)
    {
        if (compactRevision != _compactRevision)
            (_compactRevision, _keysWhileFull) = (compactRevision, 0);
        if ((_keysWhileFull + keys) * DeletionCost.HistoryBytes > heap.LimitBytes / HistoryPart)
            return false;
        _keysWhileFull += keys;
        return true;
    }

    private bool TryReserve(long bytes)
    {
        double usedMax = (heap.LimitBytes * UsableShare) - _reserved - bytes;
        if (usedMax > 0 && heap.UsedBytes > usedMax && !_hasCollected)
        {
            heap.Collect();
            _hasCollected = true;
        }

        if (heap.UsedBytes > usedMax)
            return false;
        _reserved += bytes;
        return true;
    }
}
