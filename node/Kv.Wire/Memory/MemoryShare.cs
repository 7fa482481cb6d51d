namespace Kv.Memory;

/// <summary>What one connection holds of a <see cref="BudgetPart"/>. Thread-safe.</summary>
public sealed class MemoryShare(BudgetPart part)
{
    private long _bytes;

    public BudgetPart Part => part;

    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Whether the connection holds memory of this part while the part is scarce.</summary>
    public bool IsWanted => (Bytes > 0 && part.IsScarce) || Oversize is { IsWanted: true };

    internal MemoryShare? Oversize { get; } = part.Oversize is { } oversize ? new MemoryShare(oversize) : null;

    public bool HasRoom(long bytes, bool isStreamEmpty = false) => part.Fits(Bytes, bytes, isStreamEmpty);

    public bool TryReserve(long bytes) => part.TryReserve(this, bytes);

    /// <summary>Waits for room, and reserves it. Returns false instead of throwing if the wait is cancelled: a closed
    /// connection can have thousands of waiting calls, and an exception for each would take seconds.</summary>
    public Task<bool> TryReserveAsync(long bytes, CancellationToken cancellationToken)
    {
        if (TryReserve(bytes))
            return Task.FromResult(true);
        var done = new TaskCompletionSource<bool>();
        part.Enqueue(new(this, bytes, Reserves: true, Resume, cancellationToken));
        return done.Task;

        // A task would continue in the local queue of the timer's thread, ahead of the work of all other clients.
        void Resume(bool hasRoom) => ThreadPool.UnsafeQueueUserWorkItem(done.SetResult, hasRoom, preferLocal: false);
    }

    /// <summary>Calls back when there is room for a stream that holds nothing, without reserving it. The callback must
    /// not block.</summary>
    public void WhenRoom(long bytes, Action onRoom, CancellationToken cancellationToken) =>
        part.Enqueue(new(this, bytes, Reserves: false, _ => onRoom(), cancellationToken));

    /// <summary>Counts bytes without a check, or releases them if negative.</summary>
    public void Add(long bytes) => Add(bytes, distinctBytes: bytes);

    /// <summary>Counts bytes that other connections may hold too.</summary>
    /// <param name="distinctBytes">The bytes that no other stream holds. Only these are added to the part.</param>
    public void Add(long bytes, long distinctBytes)
    {
        if (bytes != 0)
            Interlocked.Add(ref _bytes, bytes);
        if (distinctBytes != 0)
            part.Add(distinctBytes);
    }
}
