using Kv.Grpc;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Housekeeping;

/// <summary>Rejects deletions that would exhaust the heap. A request's tombstones are held in memory until they are in
/// the database file. The check must come before the Raft log: a committed entry would abort every member, and again at
/// every restart. Thread-safe.</summary>
internal sealed class DeletionGuard(IHeap heap, CallBudget budget, TimeProvider time, ILogger log)
{
    // The divisor of the heap's limit that gives the size of a small deletion.
    private const int SmallPart = 32;
    private const double UsableShare = 0.9;

    // An admitted deletion shows in the heap only when it is applied, so its memory is reserved until the period ends.
    // Each period has at most one collection and one log line.
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private long _periodStart = time.GetTimestamp();
    private long _reserved;
    private bool _hasCollected;
    private bool _hasLogged;

    public long SmallBytes => heap.LimitBytes / SmallPart;

    /// <summary>Small deletions are always admitted, so that a full member can be emptied. They cannot pile up, because
    /// the apply thread waits for the database file when its batch is full.</summary>
    public bool IsSmall(DeletionCost cost) => cost.Bytes <= SmallBytes;

    public KvError Check(DeletionCost cost)
    {
        if (IsSmall(cost))
            return KvError.None;
        lock (_lock)
        {
            if (time.GetElapsedTime(_periodStart) >= Period)
                (_periodStart, _reserved, _hasCollected, _hasLogged) = (time.GetTimestamp(), 0, false, false);
            if (TryReserve(cost.Bytes))
                return KvError.None;
            if (!_hasLogged)
                MemoryLog.RejectedDeletion(log, cost.Keys, cost.Bytes, heap.LimitBytes, heap.UsedBytes);
            _hasLogged = true;
        }

        budget.CountRefusal(CallLimit.Bytes);
        return KvError.Overloaded;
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
