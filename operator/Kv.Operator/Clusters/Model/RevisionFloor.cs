using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Model;

/// <summary>Computes the revision at which a restored cluster begins, called the floor. The floor must be above every
/// revision that clients have seen. It should also be small, because some clients keep only 32 bits or 14 digits of a
/// revision. After a disaster there may be no record of the highest revision, so this class also derives a revision
/// from the time, called the clock. The clock gives a safe floor as long as a cluster's revision stays below the clock,
/// or the amount by which it is ahead has been recorded.</summary>
public static class RevisionFloor
{
    /// <summary>The environment variable that passes the restored cluster's minimum revision to kv-node. It is not a
    /// flag, because images of earlier releases reject an unknown flag, but ignore an unknown variable.</summary>
    public const string Variable = "KV_RESTORE_MIN_REVISION";

    /// <summary>The number of revisions to allow for writes that happen after the operator last reads the members'
    /// revision, and before the members stop.</summary>
    public const long StopMargin = 5_000_000;

    private const long Bump = SnapshotSource.DefaultBump;
    private const long BumpMin = 2 * StopMargin;
    private const long TicksPerRevision = TimeSpan.TicksPerSecond / 10_000;

    private static readonly DateTimeOffset Epoch = new(2025, 1, 1, 0, 0, 0, TimeSpan.Zero);

    // On this date, the revision that is derived from the time slows down from one per microsecond to 10,000 per
    // second. Operators up to 10.3.0 count microseconds forever, so the date is as late as possible, to keep up with
    // them. At the slower rate, the revision fits in 14 digits until 2061. Never change these values in a way that
    // lowers the derived revision.
    private static readonly DateTimeOffset Slowdown = new(2027, 11, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>Returns the revision that is derived from this time, which only grows as time passes. It is 0 for times
    /// before 2025.</summary>
    public static long At(DateTimeOffset now) => now > Slowdown
        ? At(Slowdown) + ((now - Slowdown).Ticks / TicksPerRevision)
        : Math.Max(0, (now - Epoch).Ticks / TimeSpan.TicksPerMicrosecond);

    /// <summary>Returns the revision at which a restored cluster begins, if the old cluster's highest revision is
    /// known. The result is that revision plus a safety gap. The gap shrinks if the result would exceed the revision
    /// that is derived from the time (<see cref="At"/>). Otherwise a later restore, which may have only the time to go
    /// by, would begin at a lower revision.</summary>
    public static long Above(long highest, DateTimeOffset now)
    {
        // Bump is the usual safety gap, and BumpMin is the smallest gap that is still safe.
        long byClock = At(now);
        bool isFarAheadOfClock = highest > byClock + Bump;
        if (isFarAheadOfClock)
            return highest + Bump;
        return Math.Clamp(byClock, highest + BumpMin, highest + Bump);
    }

    /// <summary>Returns the revision at which a restored cluster begins, if clients may have seen later revisions than
    /// the recorded one. The estimate is derived from the time, unless the recorded revision has already reached that
    /// value.</summary>
    /// <param name="recorded">The highest revision that the old cluster is known to have reached.</param>
    /// <param name="lead">How far the cluster is known to have been ahead of the revision that is derived from the
    /// time; see <see cref="LeadOf"/>.</param>
    public static long Estimate(DateTimeOffset now, long recorded, long lead = 0)
    {
        long byClock = At(now) + lead;
        return recorded < byClock ? byClock : recorded + Bump;
    }

    /// <summary>Returns how far a revision was ahead of the revision that is derived from the time at which it was
    /// seen. Returns 0 if it was not ahead, or if either argument is null. The result is rounded up to a multiple of
    /// the default revision bump, so that the status seldom changes.</summary>
    public static long LeadOf(long? revision, DateTimeOffset? seenAt)
    {
        if (revision is null || seenAt is null || seenAt.Value <= Epoch)
            return 0;
        long lead = revision.Value - At(seenAt.Value);
        return lead > 0 ? ((lead / Bump) + 1) * Bump : 0;
    }
}
