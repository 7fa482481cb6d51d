using Kv.Memory;

namespace Kv.Grpc;

/// <summary>The memory of a large request that has not fully arrived. Thread-safe.
/// <para>An upload usually reserves its whole length at once, so that it is never rejected halfway. Slow clients keep
/// such reservations for a long time, so they may take only three quarters of the part for requests. A further upload
/// is charged as its bytes arrive, which lets a fast client pass. If it turns out to be slow too, it borrows from the
/// part for streams, or is rejected.</para></summary>
internal sealed class Upload(CallBudget budget, MemoryAccount account, bool isAlone = false, bool hasPriority = false)
{
    // Uploads borrow only from the first quarter of the part for streams.
    private const int LentPart = 4;

    private static readonly TimeSpan SlowAfter = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private long? _unreservedSince;
    private long _held;
    private long _reserved;
    private long _borrowed;
    private bool _hasEnded;

    /// <summary>Returns false if the request must be rejected.</summary>
    /// <param name="length">The request's length, as far as it is known.</param>
    public bool TryReceive(long arrived, long length)
    {
        lock (_lock)
        {
            if (_hasEnded || length <= _reserved + _borrowed)
                return true;
            if (_borrowed > 0)
                return TryBorrow(length);
            if (budget.TryAddUpload(length - _reserved))
            {
                _reserved = length;
                return TryHold(length);
            }

            TimeProvider time = budget.Memory.Time;
            if (time.GetElapsedTime(_unreservedSince ??= time.GetTimestamp()) >= SlowAfter)
                return TryBorrow(length);

            // Reading on is useless unless the whole request would fit.
            if (!TryHold(length))
                return false;
            SetHeld(arrived);
            return true;
        }
    }

    /// <returns>The bytes that the upload holds of the part for requests. The caller must release them.</returns>
    public long End()
    {
        lock (_lock)
        {
            _hasEnded = true;
            budget.RemoveUpload(_reserved);
            account.Streams.Add(-_borrowed);
            return _held;
        }
    }

    private bool TryHold(long bytes)
    {
        if (hasPriority || bytes <= _held)
            SetHeld(bytes);
        else if (budget.TryHold(bytes - _held, account.Requests, isAlone || account.Requests.Bytes == _held))
            _held = bytes;
        return _held == bytes;
    }

    private void SetHeld(long bytes)
    {
        account.Requests.Add(bytes - _held);
        _held = bytes;
    }

    private bool TryBorrow(long length)
    {
        BudgetPart streams = account.Streams.Part;
        if (streams.Bytes + length - _borrowed > streams.BytesMax / LentPart)
        {
            account.Requests.Part.OnRefused();
            budget.CountRefusal(CallLimit.Bytes);
            return false;
        }

        account.Streams.Add(length - _borrowed);
        budget.RemoveUpload(_reserved);
        (_borrowed, _reserved) = (length, 0);
        SetHeld(0);
        return true;
    }
}
