using Kv.Grpc;
using Kv.Memory;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Heap;

/// <summary>Watches the heap. The key index and the leases grow with the data, so the monitor gives the budget only
/// what they leave, and stops writes before they fill the heap. It also returns memory after a burst: the garbage
/// collector runs only when something allocates, so a quiet member would keep its garbage forever.</summary>
/// <param name="keyCount">Returns the number of keys in the store.</param>
internal sealed class MemoryMonitor(IHeap heap, CallBudget budget, Func<long> keyCount, TimeProvider time, ILogger log)
{
    // A collection starts at the first share of the limit. The heap is full if it stays above the second. The second
    // share includes 2% for the directory of the store's row list. It must not be lowered, because an upgrade could
    // then make a member full.
    private const double CollectShare = 0.8;
    private const double FullShare = 0.72;

    // The budget may fill the heap up to the first share, and one oversized reservation up to the second.
    private const double BudgetShare = 0.8;
    private const double OversizeShare = 0.9;

    // Forced collections take at most a twentieth of the time.
    private const int CollectionSpacing = 20;

    // Fast writes could use up the rest of the heap within that spacing, so above this share it is shorter.
    private const double UrgentShare = 0.88;
    private const int UrgentSpacing = 3;
    private const int SweepPart = 4;

    // Twice the young generation, whose garbage also counts as growth.
    private const long SweepGrowthMin = 32 << 20;

    // A container also pays for the memory outside the heap, which matters once the heap has taken this share.
    private const double NativeTrimShare = 0.5;

    // The member is quiet if it allocates less than this between two reviews.
    private const long QuietBytesMax = 8 << 20;
    private const long TrimGainMin = 64 << 20;

    // An idle member with a small heap is trimmed for less, because that takes only a few milliseconds.
    private const long IdleBytesMax = 1 << 20;
    private const long IdleHeapBytesMax = 32 << 20;
    private const long IdleGainMin = 2 << 20;

    // Trimming moves the whole key index. With more keys, clients would notice the pause.
    private const long TrimKeysMax = 500_000;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan SecondInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReviewInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(30);

    private readonly Lock _oversizeLock = new();
    private readonly long _start = time.GetTimestamp();
    private TimeSpan _nextCollection;
    private TimeSpan _nextUrgentCollection;
    private TimeSpan _nextOversizeCollection;
    private TimeSpan _nextSecond;
    private TimeSpan _nextReview = ReviewInterval;
    private TimeSpan _nextSweep = SweepInterval;
    private long _allocated;
    private long _allocatedAtSweep;
    private long _usedAfterSweep = long.MaxValue;
    private long _committedAfterTrim;
    private long _rejected;
    private long _usedByOthers;

    /// <summary>Runs once a second, in the monitor's loop.</summary>
    public Action? EverySecond { get; init; }

    private TimeSpan Now => time.GetElapsedTime(_start);

    /// <summary>Returns when the node stops.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(Interval, time);
        try
        {
            while (await timer.WaitForNextTickAsync(cancellationToken))
                Check();
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
    }

    public void Check()
    {
        bool isUrgent = !budget.IsMemoryFull && heap.UsedBytes > heap.LimitBytes * UrgentShare;
        TimeSpan due = isUrgent ? _nextUrgentCollection : _nextCollection;
        if (Now >= due && (budget.IsMemoryFull || MayBeFull()))
            Measure();
        ResizeBudget();
        UpdateFullness();
        if (Now >= _nextSecond)
        {
            _nextSecond = Now + SecondInterval;
            EverySecond?.Invoke();
            if (heap.CommittedBytes > heap.LimitBytes * NativeTrimShare)
                heap.TrimNative();
        }

        SweepIfGrown();
        if (Now >= _nextSweep)
            Sweep();
        if (Now < _nextReview)
            return;
        _nextReview = Now + ReviewInterval;
        ReportRejections();
        ReportWaiting();
        TrimIfQuiet();
    }

    /// <summary>Whether the heap has room for so many more bytes. It collects the garbage if that may help.
    /// Thread-safe.</summary>
    public bool HasRoomFor(long bytes)
    {
        double usedMax = (heap.LimitBytes * OversizeShare) - bytes;
        lock (_oversizeLock)
        {
            TimeSpan start = Now;
            if (usedMax > 0 && heap.UsedBytes > usedMax && start >= _nextOversizeCollection)
            {
                heap.Collect();
                _nextOversizeCollection = start + ((Now - start) * CollectionSpacing);
            }

            return heap.UsedBytes <= usedMax;
        }
    }

    // A long history takes up to a third as much memory outside the heap as inside it. Such a member is measured before
    // its heap reaches the usual share, because the container has no room for it to grow that far.
    private bool MayBeFull()
    {
        long used = heap.UsedBytes;
        return used > heap.LimitBytes * CollectShare || used + heap.OutsideBytes > heap.LimitBytes;
    }

    private void Measure()
    {
        TimeSpan start = Now;
        heap.Collect();
        _nextCollection = start + ((Now - start) * CollectionSpacing);
        _nextUrgentCollection = start + ((Now - start) * UrgentSpacing);
        _usedByOthers = heap.UsedBytes - budget.Memory.Bytes;
    }

    // The budget does not make a member full, because it gives way.
    private void UpdateFullness()
    {
        long used = heap.UsedBytes;
        bool isFull = _usedByOthers > heap.LimitBytes * FullShare;
        if (isFull && !budget.IsMemoryFull)
            MemoryLog.NearlyFull(log, heap.LimitBytes, used);
        else if (!isFull && budget.IsMemoryFull)
            MemoryLog.Available(log, heap.LimitBytes, used);
        budget.IsMemoryFull = isFull;
    }

    // Between collections, the heap's size includes garbage, so it can only show that the others have shrunk.
    private void ResizeBudget()
    {
        long reserved = budget.Memory.Bytes;
        _usedByOthers = Math.Clamp(heap.UsedBytes - reserved, 0, Math.Max(0, _usedByOthers));
        budget.Memory.Resize(heap.LimitBytes, (long)(heap.LimitBytes * BudgetShare) - _usedByOthers - reserved);
    }

    // The runtime lets the old generation double between its collections, and is slow to return what a peak took.
    private void SweepIfGrown()
    {
        long used = heap.UsedBytes;
        _usedAfterSweep = Math.Min(_usedAfterSweep, used);
        if (used - _usedAfterSweep < Math.Max(SweepGrowthMin, _usedAfterSweep / SweepPart))
            return;
        _usedAfterSweep = used;
        heap.CollectInBackground();
    }

    // Under a light load, the runtime lets old garbage pile up for many minutes. The cost of a collection grows with
    // the heap, so a large heap waits for more allocations.
    private void Sweep()
    {
        _nextSweep = Now + SweepInterval;
        if (heap.AllocatedBytes - _allocatedAtSweep < heap.UsedBytes / SweepPart)
            return;
        _allocatedAtSweep = heap.AllocatedBytes;
        heap.CollectInBackground();
    }

    private void ReportRejections()
    {
        long rejected = Enum.GetValues<CallLimit>().Sum(budget.Refused);
        if (rejected == _rejected)
            return;
        MemoryLog.RejectedRequests(log, rejected - _rejected, heap.LimitBytes, heap.UsedBytes, budget.Limits.BytesMax);
        _rejected = rejected;
    }

    private void ReportWaiting()
    {
        foreach (BudgetPart part in budget.Memory.Parts)
        {
            if (part.WaitingCount > 0)
                MemoryLog.Waiting(log, part.Name, part.WaitingCount, part.AllBytes, part.BytesMax);
        }
    }

    private void TrimIfQuiet()
    {
        bool isQuiet = heap.AllocatedBytes - _allocated < QuietBytesMax;
        bool isIdle = heap.AllocatedBytes - _allocated < IdleBytesMax && heap.UsedBytes < IdleHeapBytesMax;
        _allocated = heap.AllocatedBytes;
        long before = heap.CommittedBytes;
        _committedAfterTrim = Math.Min(_committedAfterTrim, before);
        long gain = before - _committedAfterTrim;
        if (!isQuiet || gain < (isIdle ? IdleGainMin : TrimGainMin) || keyCount() > TrimKeysMax)
            return;

        TimeSpan start = Now;
        heap.Trim();
        heap.TrimNative();
        _committedAfterTrim = heap.CommittedBytes;
        if (gain >= TrimGainMin)
            MemoryLog.Trimmed(log, before - _committedAfterTrim, heap.UsedBytes, Now - start);
    }
}
