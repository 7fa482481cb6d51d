namespace Kv.Store;

/// <summary>Lets a compaction wait for the reads that started before it, which may need the revisions that it drops.
/// There are two counters. A compaction directs new reads to the other counter and waits for the old one to reach zero.
/// </summary>
internal sealed class ReadEpochs
{
    private readonly int[] _active = new int[2];
    private int _current;
    private Action? _drained;

    /// <summary>Registers a new read and returns its epoch. Call under the index lock.</summary>
    public int Enter()
    {
        Interlocked.Increment(ref _active[_current]);
        return _current;
    }

    /// <summary>Ends a read. Thread-safe.</summary>
    public void Leave(int epoch)
    {
        int left = Interlocked.Decrement(ref _active[epoch]);
        Invariant.Require(left >= 0);
        if (left == 0 && epoch != Volatile.Read(ref _current))
            Interlocked.Exchange(ref _drained, null)?.Invoke();
    }

    /// <summary>Starts a new epoch. Returns true if no earlier read is running; otherwise the last one calls
    /// <paramref name="drained"/>. Call under the index lock, and only after the previous epoch has drained.</summary>
    public bool Drain(Action drained)
    {
        int old = _current;
        Invariant.Require(Volatile.Read(ref _active[1 - old]) == 0);
        Volatile.Write(ref _drained, drained);
        Volatile.Write(ref _current, 1 - old);

        // The barrier ensures that this thread sees the last read leave, or that reader sees the callback. If both
        // happen, the exchange picks one.
        Interlocked.MemoryBarrier();
        return Volatile.Read(ref _active[old]) == 0 && Interlocked.Exchange(ref _drained, null) is not null;
    }
}
