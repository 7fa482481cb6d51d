using Kv.Operator.Api;

namespace Kv.Operator.Planning;

/// <summary>The revision with which a restored cluster begins. After a disaster, nothing records the highest revision
/// that a client has seen, so it comes from the clock: one revision for each microsecond, which is faster than any
/// cluster writes. The numbers stay exact as JSON numbers for 285 years.</summary>
public static class RevisionFloor
{
    /// <summary>The floor is passed in an environment variable, which images of earlier releases ignore. They would
    /// reject an unknown flag.</summary>
    public const string Variable = "KV_RESTORE_MIN_REVISION";

    private static readonly DateTimeOffset Epoch = new(2025, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <param name="known">The highest revision on record. If the clock gives no higher value, some clock was wrong,
    /// and the default bump is added to this revision instead.</param>
    /// <returns>0 if the clock is before the epoch and no revision is known.</returns>
    public static long At(DateTimeOffset now, long known = 0)
    {
        long byClock = (now - Epoch).Ticks / TimeSpan.TicksPerMicrosecond;
        return byClock > known ? byClock : known > 0 ? known + SnapshotSource.DefaultBump : 0;
    }
}
