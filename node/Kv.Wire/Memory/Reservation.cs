namespace Kv.Memory;

/// <summary>The memory that one call holds for its response, within a <see cref="MemoryBudget"/>. The call states the
/// total that it needs next. It releases its reservation before it waits, so two calls never wait for each other. Not
/// thread-safe.
/// <para>A total that is too large for its part waits in a separate queue, and must also fit into the free heap.</para>
/// </summary>
public sealed class Reservation(MemoryShare usual, MemoryBudget budget)
{
    private MemoryShare? _share;
    private long _bytes;

    /// <summary>Raises the reservation to at least <paramref name="bytes"/>, without waiting.</summary>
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

    /// <summary>Changes the total, and waits for room if necessary. The old reservation is released before the wait, so
    /// the caller must have freed the memory that it covered.</summary>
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
        if (share == usual || budget.FitsHeap(share.Part.Bytes)) // counts reservations not yet allocated
            return true;
        Release();
        return false;
    }

    /// <summary>Sets the total to the memory that the call already uses, even if that overdraws the budget. Other calls
    /// then wait until it is released. The call must have found room in its part before it allocated the memory, or the
    /// overdraft would be unbounded.</summary>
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
