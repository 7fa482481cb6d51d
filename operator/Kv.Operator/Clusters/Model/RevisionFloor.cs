using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Model;

/// <summary>The revision with which a restored cluster begins. It must be above all that clients have seen, and small,
/// because some clients keep only 32 bits or 14 digits. After a disaster, nothing may record the highest revision, so
/// a clock counts revisions. That works as long as clusters stay below the clock, or their lead is on record.</summary>
public static class RevisionFloor
{
    /// <summary>The floor is passed in an environment variable, which images of earlier releases ignore. They would
    /// reject an unknown flag.</summary>
    public const string Variable = "KV_RESTORE_MIN_REVISION";

    /// <summary>Room for the writes between the last look at the members and their stop.</summary>
    public const long StopMargin = 5_000_000;

    private const long Bump = SnapshotSource.DefaultBump;
    private const long BumpMin = 2 * StopMargin;
    private const long TicksPerRevision = TimeSpan.TicksPerSecond / 10_000;

    private static readonly DateTimeOffset Epoch = new(2025, 1, 1, 0, 0, 0, TimeSpan.Zero);

    // Operators up to 10.3.0 count microseconds forever. The clock keeps up with them for as long as it can, and then
    // has 14 digits until 2061. It must never be lowered.
    private static readonly DateTimeOffset Slowdown = new(2027, 11, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>The clock's revision; 0 before the epoch.</summary>
    public static long At(DateTimeOffset now) => now > Slowdown
        ? At(Slowdown) + ((now - Slowdown).Ticks / TicksPerRevision)
        : Math.Max(0, (now - Epoch).Ticks / TimeSpan.TicksPerMicrosecond);

    /// <summary>The floor if the highest revision is known. The bump shrinks where it would pass the clock, because a
    /// later disaster would then take the revision back.</summary>
    public static long Above(long highest, DateTimeOffset now) =>
        highest > At(now) + Bump ? highest + Bump : Math.Clamp(At(now), highest + BumpMin, highest + Bump);

    /// <summary>The floor if clients may have seen later revisions than the one on record.</summary>
    /// <param name="lead">See <see cref="LeadOf"/>.</param>
    public static long Estimate(DateTimeOffset now, long recorded, long lead = 0)
    {
        long byClock = At(now) + lead;
        return recorded < byClock ? byClock : recorded + Bump;
    }

    /// <summary>How far a revision was ahead of the clock; 0 if it was not. It is rounded up to whole bumps, so that
    /// the status seldom changes.</summary>
    public static long LeadOf(long? revision, DateTimeOffset? seenAt) =>
        seenAt > Epoch && revision - At(seenAt.Value) is > 0 and long lead ? ((lead / Bump) + 1) * Bump : 0;
}
