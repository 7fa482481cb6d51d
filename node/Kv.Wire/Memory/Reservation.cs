namespace Kv.Memory;

/// <summary>The memory that one call holds for its response. The call states the total that it needs next. It gives up
/// what it has before it waits, so two calls never wait for each other. Not thread-safe.
/// <para>A total that is too large for its part waits in a separate queue, and must also fit into the free heap.</para>
/// </summary>
public sealed class Reservation(MemoryShare usual, MemoryBudget budget)
{
    private MemoryShare? _share;
    private long _bytes;

    /// <summary>Reserves at least so much, without waiting.</summary>
    public bool TryRaise(long bytes) => bytes <= Math.Max(_bytes, MemoryBudget.SmallBytes) || TryResize(bytes);

    /// <summary>Changes the total without waiting. If it returns false, nothing has changed.</summary>
    public bool TryResize(long bytes)
    {
        if (bytes <= MemoryBudget.SmallBytes)
        {
            Release();
            return true;
        }

        long kept = _share == usual ? _bytes : 0;
        if (bytes > kept && bytes <= usual.Part.LargeBytes && usual.TryReserve(bytes - kept))
        {
            _share?.Add(kept - _bytes);
            (_share, _bytes) = (usual, bytes);
            return true;
        }

        if (bytes > _bytes)
            return false;
        Set(bytes);
        return true;
    }

    /// <summary>Changes the total, and waits for room if necessary. The caller must hold nothing that the old total
    /// stood for.</summary>
    /// <returns>False if the heap cannot hold so much, or the wait was cancelled.</returns>
    public async ValueTask<bool> TryResizeAsync(long bytes, CancellationToken cancellationToken)
    {
        if (TryResize(bytes))
            return true;
        Release();
        MemoryShare share = bytes <= usual.Part.LargeBytes ? usual : usual.Oversize!;
        if (!await share.TryReserveAsync(bytes, cancellationToken))
            return false;
        (_share, _bytes) = (share, bytes);
        if (share == usual || budget.FitsHeap(share.Part.Bytes)) // the others may not have taken theirs yet
            return true;
        Release();
        return false;
    }

    /// <summary>Changes the total to what the call holds already, even if there is no room. Others then wait for it.
    /// The call must have found room in its part before it took the memory, or nothing would bound this.</summary>
    public void Settle(long bytes)
    {
        if (TryResize(bytes))
            return;
        Release();
        _share = usual;
        Set(bytes);
    }

    public void Release() => Set(0);

    private void Set(long bytes)
    {
        _share?.Add(bytes - _bytes);
        _bytes = bytes;
    }
}
