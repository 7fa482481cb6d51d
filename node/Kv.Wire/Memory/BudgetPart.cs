namespace Kv.Memory;

/// <summary>One part of a <see cref="MemoryBudget"/>, with the queue of callers that wait for its memory. Thread-safe.
/// <para>Any connection may reserve memory until the fraction <c>openShare</c> of the part is in use. Beyond that, a
/// connection gets more only while it holds at most an eighth of the free memory. Clients that request large responses
/// and do not read them are therefore stopped early, and leave room for the others. A stream that holds nothing
/// may use three quarters of the part in any case, so that it does not wait for its connection's paused streams.
/// </para></summary>
public sealed class BudgetPart
{
    private const int FairPart = 8;
    private const int LargePart = 4;
    private const int OversizeTimes = 2;
    private const double EmptyStreamShare = 0.75;

    // Polling a long queue takes about a tenth of one thread.
    private const int ServeSpacing = 10;

    // The queue is polled while it is not empty, so that releasing memory is a single subtraction.
    private static readonly TimeSpan ServeInterval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan ServeIntervalMax = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ScarceAfterRefusal = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private readonly double _openShare;
    private readonly TimeProvider _time;
    private readonly List<Waiter> _waiters = [];
    private ITimer? _serving;
    private long _bytes;
    private long _bytesMax;
    private long _refusedAt = long.MinValue;

    internal BudgetPart(string name, double openShare, TimeProvider time, bool hasOversize = false)
    {
        (Name, _openShare, _time) = (name, openShare, time);
        Oversize = hasOversize ? new BudgetPart(name, openShare: 1, time) : null;
    }

    public string Name { get; }

    public long Bytes => Volatile.Read(ref _bytes);

    public long BytesMax
    {
        get => Volatile.Read(ref _bytesMax);
        set
        {
            Volatile.Write(ref _bytesMax, value);
            Oversize?.BytesMax = OversizeTimes * value;
        }
    }

    /// <summary>Includes the reservations that are too large for the part.</summary>
    public long AllBytes => Bytes + (Oversize?.Bytes ?? 0);

    public int WaitingCount => _waiters.Count + (Oversize?.WaitingCount ?? 0);

    /// <summary>Whether there is room for optional buffers, which only improve speed.</summary>
    public bool IsPlentiful => Bytes <= BytesMax / 2;

    /// <summary>The largest reservation that this part serves itself. Larger ones go to <see cref="Oversize"/>.
    /// </summary>
    public long LargeBytes => BytesMax / LargePart;

    /// <summary>Whether a caller waits for this part's memory, or was recently rejected for lack of it.</summary>
    public bool IsScarce => _waiters.Count > 0
        || (Volatile.Read(ref _refusedAt) is not long.MinValue and var at
            && _time.GetElapsedTime(at) < ScarceAfterRefusal);

    /// <summary>A separate part for reservations above <see cref="LargeBytes"/>, so that they do not crowd out the
    /// smaller ones.</summary>
    internal BudgetPart? Oversize { get; }

    public void OnRefused() => Volatile.Write(ref _refusedAt, _time.GetTimestamp());

    // An empty part accepts a reservation of any size, because an oversized one could otherwise never succeed.
    internal bool Fits(long heldBytes, long bytes, bool isStreamEmpty)
    {
        (long used, long max) = (Bytes, BytesMax);
        return used <= 0 || used + bytes <= max * (isStreamEmpty ? EmptyStreamShare : _openShare)
            || (bytes <= max - used && heldBytes <= (max - used) / FairPart);
    }

    internal void Add(long bytes) => Interlocked.Add(ref _bytes, bytes);

    internal bool TryReserve(MemoryShare share, long bytes)
    {
        lock (_lock)
        {
            // New callers must queue too, or they would take all released memory before the waiters are served.
            if ((_waiters.Count > 0 && !IsPlentiful) || !share.HasRoom(bytes))
                return false;
            share.Add(bytes);
            return true;
        }
    }

    internal void Enqueue(Waiter waiter)
    {
        lock (_lock)
        {
            _waiters.Add(waiter);
            _serving ??= _time.CreateTimer(_ => Serve(), state: null, ServeInterval, Timeout.InfiniteTimeSpan);
        }
    }

    // Serves the waiters in order of arrival, but skips those that do not fit: they may belong to a client that never
    // reads.
    private void Serve()
    {
        long start = _time.GetTimestamp();
        List<Action> served = [];
        lock (_lock)
        {
            _waiters.RemoveAll(waiter =>
            {
                bool isCancelled = waiter.CancellationToken.IsCancellationRequested;
                if (!isCancelled && !waiter.Share.HasRoom(waiter.Bytes, isStreamEmpty: !waiter.Reserves))
                    return false;
                if (!isCancelled && waiter.Reserves)
                    waiter.Share.Add(waiter.Bytes);
                served.Add(Completion(waiter, hasRoom: !isCancelled));
                return true;
            });
        }

        served.ForEach(complete => complete());
        ScheduleAfter(_time.GetElapsedTime(start));
    }

    // The thread pool prefers timers to all other work. With a periodic timer, passes that outlast the period would
    // occupy every thread, and no call could ever release its memory.
    private void ScheduleAfter(TimeSpan pass)
    {
        lock (_lock)
        {
            if (_waiters.Count > 0)
            {
                long ticks = Math.Clamp(pass.Ticks * ServeSpacing, ServeInterval.Ticks, ServeIntervalMax.Ticks);
                _serving!.Change(TimeSpan.FromTicks(ticks), Timeout.InfiniteTimeSpan);
                return;
            }

            _waiters.TrimExcess();
            _serving!.Dispose();
            _serving = null;
        }
    }

    private static Action Completion(Waiter waiter, bool hasRoom) => () => waiter.Done(hasRoom);

    /// <param name="Done">Gets false if the wait was cancelled. Must not block.</param>
    internal sealed record Waiter(
        MemoryShare Share, long Bytes, bool Reserves, Action<bool> Done, CancellationToken CancellationToken);
}
