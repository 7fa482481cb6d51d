using System.Diagnostics.CodeAnalysis;
using Kv.Replication;
using Kv.Store;

namespace Kv.Server.Consensus;

/// <summary>Makes writes wait while the store is nearly full and a compaction is about to free space. A compaction runs
/// beside the writes, so a fast writer could otherwise fill the store before the compaction ends. The writes wait
/// before they are proposed, in the order of their arrival. Thread-safe.</summary>
/// <param name="backlog">The writes that this member has proposed, but not yet applied.</param>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable",
    Justification = "A semaphore holds nothing unless its wait handle is used.")]
internal sealed class WriteGate(StoreRoom room, WriteBacklog backlog, TimeProvider time)
{
    /// <summary>The longest wait. It leaves a write time to finish within the five seconds that etcdctl allows.
    /// </summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(2);

    private readonly SemaphoreSlim _turn = new(1);

    // The mark is lowest for an empty store, so no write has to wait below this size.
    private readonly long _openBelowBytes = new StoreSpace(room.QuotaBytes, UsedBytes: 0, Usage: default).WaitBytes;

    private int _queued;
    private long _waitingBytes;

    /// <summary>Called repeatedly while a write waits.</summary>
    public Action? OnWaiting { get; init; }

    /// <summary>The cost of the first write that waits, or 0.</summary>
    public long WaitingBytes => Volatile.Read(ref _waitingBytes);

    /// <summary>The fast path. If it returns false, call <see cref="PassAsync"/>.</summary>
    public bool IsOpenFor(long bytes) => room.QuotaBytes <= 0
        || (Volatile.Read(ref _queued) == 0 && room.UsedBytes + backlog.WaitingBytes + bytes < _openBelowBytes);

    /// <summary>Waits until the write has room, or until waiting cannot help. Returns
    /// <see cref="KvError.Overloaded"/> if room is being made, but too slowly. That raises no alarm, so the client can
    /// try again.</summary>
    public async ValueTask<KvError> PassAsync(long cost)
    {
        long start = time.GetTimestamp();
        Interlocked.Increment(ref _queued);
        await _turn.WaitAsync();
        try
        {
            while (MustWait(cost))
            {
                if (time.GetElapsedTime(start) >= WaitMax)
                    return MayOverfill(cost) ? KvError.Overloaded : KvError.None;
                Volatile.Write(ref _waitingBytes, cost);
                OnWaiting?.Invoke();
                await Task.Delay(PollInterval, time);
            }

            return KvError.None;
        }
        finally
        {
            Volatile.Write(ref _waitingBytes, 0);
            Interlocked.Decrement(ref _queued);
            _turn.Release();
        }
    }

    private bool MustWait(long cost)
    {
        StoreSpace space = room.Measure();
        if (space.UsedBytes + backlog.WaitingBytes + cost < space.WaitBytes)
            return false;

        // Only the commit of the earlier writes shows whether the store is really full.
        return room.IsMakingRoomFor(cost, space) || (MayOverfill(cost) && !room.IsFullFor(cost));
    }

    // Without the flag, the size of the file alone decides whether a write is refused, as in etcd.
    private bool MayOverfill(long cost) =>
        room.CompactsBeforeFull && room.UsedBytes + backlog.WaitingBytes + cost >= room.QuotaBytes;
}
