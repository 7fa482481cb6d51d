using System.Diagnostics.CodeAnalysis;

namespace Kv.Server.Heap;

/// <summary>Keeps the heap away from the runtime's hard limit. At that limit, an allocation can fail although half of
/// the heap is free: the runtime keeps the free memory of small and of large objects apart, and its last collection
/// before an <see cref="OutOfMemoryException"/> need not release either. So the hard limit is raised above the heap's
/// limit, and a heap that grows into this reserve is trimmed.</summary>
internal sealed class HeapReserve(IHeap heap)
{
    // The reserve is a sixth of the heap's limit. With the heap at three quarters of a container, that leaves an eighth
    // of the container for native memory.
    private const int ReservePart = 6;

    // If a trim leaves the heap near its limit, the heap may grow by 1/16 of the limit before the next trim.
    private const int GrowthPart = 16;

    // An upper bound on how fast a thread fills new memory. It determines how soon the next check is due.
    private const long BytesPerMillisecond = 2 << 20;
    private const long WaitMillisecondsMin = 5;
    private const long WaitMillisecondsMax = 1000;

    private static int _isStarted;

    private long _afterTrim;

    /// <summary>The runtime's hard limit for a heap with the given limit.</summary>
    public static long EndOf(long limitBytes) => limitBytes + (limitBytes / ReservePart);

    /// <summary>Starts the thread that trims the heap, unless it runs already.</summary>
    [SuppressMessage("ApiDesign", "RS0030:Do not use banned APIs",
        Justification = "A timer would wait for the thread pool, which is busiest when the heap grows fastest.")]
    public static void Start()
    {
        if (Interlocked.Exchange(ref _isStarted, 1) == 1)
            return;
        var reserve = new HeapReserve(new RuntimeHeap());
        new Thread(() =>
        {
            while (true)
                Thread.Sleep(reserve.Check());
        })
        { IsBackground = true, Name = "heap-reserve" }.UnsafeStart();
    }

    /// <returns>The time until the next check.</returns>
    public TimeSpan Check()
    {
        long committed = Measure();
        _afterTrim = Math.Min(_afterTrim, committed);
        if (committed > TrimAbove())
        {
            heap.Trim();
            committed = _afterTrim = Measure();
        }

        long wait = (TrimAbove() - committed) / BytesPerMillisecond;
        return TimeSpan.FromMilliseconds(Math.Clamp(wait, WaitMillisecondsMin, WaitMillisecondsMax));
    }

    // Measuring allocates an object, so it can fail. The heap then counts as full.
    private long Measure()
    {
        try
        {
            return heap.CommittedBytesMax;
        }
        catch (OutOfMemoryException)
        {
            return EndOf(heap.LimitBytes);
        }
    }

    // The store's list of rows counts against the reserve, so a large list makes the trims begin below the limit.
    private long TrimAbove()
    {
        long allowed = Math.Min(heap.LimitBytes, EndOf(heap.LimitBytes) - heap.OutsideBytes);
        return Math.Max(allowed, _afterTrim + (heap.LimitBytes / GrowthPart));
    }
}
