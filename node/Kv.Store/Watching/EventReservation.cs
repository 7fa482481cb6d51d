using Kv.Memory;

namespace Kv.Store.Watching;

/// <summary>The memory that one watch stream has reserved for its pending events. A large event is shared, and counts
/// against the budget once for all streams. Small events count for each stream, in multiples of 4 KiB, so a stream that
/// keeps up with small events never touches the budget. The stream's <see cref="Outbox"/> synchronizes access.
/// </summary>
internal sealed class EventReservation(MemoryShare share, PendingTotal total)
{
    private const int StepBytes = MemoryBudget.SmallBytes;

    private readonly List<byte[]> _large = [];
    private long _smallCost;

    /// <param name="needed">If the method returns false, the number of bytes to wait for before retrying.</param>
    public bool TryAdd(ReadOnlySpan<PendingEvent> events, long cost, out long needed)
    {
        long small = cost;
        needed = 0;
        foreach (PendingEvent pending in cost > StepBytes ? events : [])
        {
            small -= IsLarge(pending) ? pending.Bytes.Length : 0;
            needed += IsLarge(pending) && !total.IsHeld(pending.Bytes) ? pending.Bytes.Length : 0;
        }

        // A revision cannot be split, so it must not wait for more room than the part can ever have.
        needed = Math.Min(needed + Steps(_smallCost + small) - Steps(_smallCost), share.Part.LargeBytes);
        if ((needed > 0 || small < cost) && !share.HasRoom(needed, isStreamEmpty: _smallCost == 0))
            return false;

        AddSmall(small);
        foreach (PendingEvent pending in small < cost ? events : [])
        {
            if (!IsLarge(pending))
                continue;
            _large.Add(pending.Bytes);
            share.Add(pending.Bytes.Length, distinctBytes: total.Hold(pending.Bytes) ? pending.Bytes.Length : 0);
        }

        return true;
    }

    public void Release(ReadOnlySpan<PendingEvent> events, long cost)
    {
        foreach (PendingEvent pending in cost > StepBytes ? events : [])
        {
            if (!IsLarge(pending))
                continue;
            _large.Remove(pending.Bytes);
            ReleaseLarge(pending.Bytes);
            cost -= pending.Bytes.Length;
        }

        AddSmall(-cost);
    }

    public void ReleaseAll()
    {
        _large.ForEach(ReleaseLarge);
        _large.Clear();
        AddSmall(-_smallCost);
    }

    private static bool IsLarge(in PendingEvent pending) => pending.Bytes.Length > StepBytes;

    private static long Steps(long bytes) => bytes - (bytes % StepBytes);

    private void ReleaseLarge(byte[] encoded) =>
        share.Add(-encoded.Length, distinctBytes: total.Release(encoded) ? -encoded.Length : 0);

    private void AddSmall(long cost)
    {
        share.Add(Steps(_smallCost + cost) - Steps(_smallCost));
        _smallCost += cost;
    }
}
