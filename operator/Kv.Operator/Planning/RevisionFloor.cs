using Kv.Operator.Api;

namespace Kv.Operator.Planning;

/// <summary>The revision with which a restored cluster begins. After a disaster, nothing records the highest revision
/// that a client has seen, so it comes from the clock: one revision for each microsecond, which is faster than any
/// cluster writes. The numbers stay exact as JSON numbers for 285 years.</summary>
public static class RevisionFloor
{
    /// <summary>A variable and not a flag, so that images of earlier releases ignore it.</summary>
    public const string Variable = "KV_RESTORE_MIN_REVISION";

    private static readonly DateTimeOffset Epoch = new(2025, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <param name="known">The highest revision on record. If the clock is not above it, a clock was wrong.</param>
    /// <returns>0 if neither gives a floor.</returns>
    public static long At(DateTimeOffset now, long known = 0)
    {
        long byClock = (now - Epoch).Ticks / TimeSpan.TicksPerMicrosecond;
        return byClock > known ? byClock : known > 0 ? known + SnapshotSource.DefaultBump : 0;
    }
}
