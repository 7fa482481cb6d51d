namespace Kv.Memory;

/// <summary>Limits the memory that the clients of a port can make a member hold; see docs/reference/limits.md. Memory
/// is reserved before it is allocated. A call that finds no room waits, or is rejected before it has had any effect.
/// <code>
///   MemoryBudget ─── BudgetPart ──── one for each use of memory
///        │               │
///   MemoryAccount ── MemoryShare ─── what one connection holds of a part
///                        │
///                    Reservation ─── what one call holds of that
/// </code>
/// The uses have separate parts, so that a call never waits for the kind of memory that it holds. A call has a stream
/// and a request before it needs a response, and the JSON gateway copies a response while the call still holds it.
/// </summary>
/// <remarks>Connections and handlers share the budget as follows. Each accepted connection gets a
/// <see cref="MemoryAccount"/>, and charges its streams, requests and unsent bytes to it. If streams or requests have
/// no room, the call is rejected before its handler runs. A handler reserves the memory of its response in the call's
/// <see cref="Reservation"/>, and waits in the part's queue if there is no room. A read that turns out larger than its
/// reservation drops its result, waits, and runs again. A write cannot run again, so it reserves an estimate before it
/// is proposed (<c>WriteAdmission</c>), and may overdraw the budget afterwards. A large response only refers to the
/// store's rows, and the connection copies them as the client reads (<see cref="IByteSource"/>). The reservation is
/// released when the call ends, and a cancelled call leaves the queue. If a client stalls while it holds memory that
/// others need, <c>ConnectionQuota</c> resets its paused streams or closes its connection.
/// <c>MemoryMonitor</c> shrinks the client port's parts as the stored data grows. The budget consists only of counters
/// in memory, and starts empty after a restart.</remarks>
public sealed class MemoryBudget
{
    /// <summary>A request, a response or pending events up to this size are part of the fixed cost of their stream.
    /// They need no reservation, so they never wait.</summary>
    public const int SmallBytes = 4096;

    public const long Unlimited = long.MaxValue / 64;

    // The parts are given in 24ths of the heap's limit.
    private const int Whole = 24;

    // However little memory the stored data leaves, a part keeps an eighth of its usual size.
    private const int LeastPart = 8;

    private readonly (BudgetPart Part, int Weight)[] _weights;
    private long _heapBytes;

    public MemoryBudget(long heapBytes = Unlimited, TimeProvider? time = null)
    {
        Time = time ??= TimeProvider.System;
        Streams = new BudgetPart("streams", openShare: 0.75, time);
        Requests = new BudgetPart("requests", openShare: 1, time) { BytesMax = Unlimited };
        Responses = new BudgetPart("responses", openShare: 0.5, time, hasOversize: true);
        Events = new BudgetPart("events", openShare: 0.5, time);
        Copies = new BudgetPart("copies", openShare: 0.5, time, hasOversize: true);
        Parts = [Streams, Requests, Responses, Events, Copies];
        _weights = [(Streams, 8), (Responses, 3), (Events, 2), (Copies, 2)];
        Resize(heapBytes, freeBytes: heapBytes);
    }

    /// <summary>Streams, their handlers and their watchers. A call that finds no room is rejected.</summary>
    public BudgetPart Streams { get; }

    /// <summary>Large requests. A request that finds no room is rejected. A flag sets the size of this part.</summary>
    public BudgetPart Requests { get; }

    /// <summary>The references that responses consist of, unsent bytes, and the work of large deletions.</summary>
    public BudgetPart Responses { get; }

    /// <summary>Watch events that have not been sent. A watcher that finds no room reads them from history later.
    /// </summary>
    public BudgetPart Events { get; }

    /// <summary>Responses that are parsed, or converted to JSON or other text.</summary>
    public BudgetPart Copies { get; }

    public IReadOnlyList<BudgetPart> Parts { get; }

    public TimeProvider Time { get; }

    public long HeapBytes => Volatile.Read(ref _heapBytes);

    public long Bytes => Streams.AllBytes + Requests.AllBytes + Responses.AllBytes + Events.AllBytes + Copies.AllBytes;

    /// <summary>Tells whether the heap has room for reservations that are too large for their part.</summary>
    public Func<long, bool> FitsHeap { get; set; } = static _ => true;

    /// <summary>Sizes the parts. Each may keep what it holds and take its share of the free memory, up to its usual
    /// size. A smaller limit takes nothing away, but makes further reservations wait.</summary>
    /// <param name="freeBytes">The heap that remains after the data, the log and the current reservations. It can be
    /// negative.</param>
    public void Resize(long heapBytes, long freeBytes)
    {
        Volatile.Write(ref _heapBytes, heapBytes);
        int weights = 0;
        foreach ((_, int weight) in _weights)
            weights += weight;
        foreach ((BudgetPart part, int weight) in _weights)
        {
            long usual = heapBytes * weight / Whole;
            part.BytesMax = Math.Clamp(part.Bytes + (freeBytes * weight / weights), usual / LeastPart, usual);
        }
    }
}
