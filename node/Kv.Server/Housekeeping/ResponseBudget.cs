using Kv.Grpc;
using Kv.Store;

namespace Kv.Server.Housekeeping;

/// <summary>Limits the responses that are built in memory, until their connections are charged for them. That takes no
/// longer than building them, so no client can keep the budget for itself.</summary>
internal sealed class ResponseBudget(IHeap heap, CallBudget calls, long bytesMax, TimeProvider time) : IResponseBudget
{
    // Above this divisor of the heap's limit, the responses must also fit beside everything else in the heap. Smaller
    // ones are exempt, so that a full member still answers.
    private const int LargePart = 64;
    private const double UsableShare = 0.7;

    // Another collection is worthwhile after this much was allocated, or after this multiple of the last one's pause.
    private const int GarbagePart = 8;
    private const int CollectionSpacing = 10;

    private readonly Lock _lock = new();
    private long _reserved;
    private long _nextCollectionAt;
    private long _allocatedAtCollection;

    public bool TryReserve(long bytes)
    {
        long all = Interlocked.Add(ref _reserved, bytes);
        if (all <= bytesMax && (all <= heap.LimitBytes / LargePart || FitsHeap(all) || FitsAfterCollection(all)))
            return true;
        Release(bytes);
        calls.CountRefusal(CallLimit.Bytes);
        return false;
    }

    public void Release(long bytes) => Interlocked.Add(ref _reserved, -bytes);

    private bool FitsHeap(long bytes) => heap.UsedBytes + bytes <= heap.LimitBytes * UsableShare;

    private bool FitsAfterCollection(long bytes)
    {
        lock (_lock)
        {
            long start = time.GetTimestamp();
            if (start >= _nextCollectionAt
                || heap.AllocatedBytes - _allocatedAtCollection >= heap.LimitBytes / GarbagePart)
            {
                heap.Collect();
                _nextCollectionAt = start + ((time.GetTimestamp() - start) * CollectionSpacing);
                _allocatedAtCollection = heap.AllocatedBytes;
            }

            return FitsHeap(bytes);
        }
    }
}
