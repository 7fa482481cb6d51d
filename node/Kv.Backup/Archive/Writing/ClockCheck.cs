using Kv.Replication;

namespace Kv.Backup;

/// <summary>Compares the clocks of the archiver and the other members with the one that counts, which is the leader's.
/// </summary>
internal static class ClockCheck
{
    /// <param name="sent">A member's time. An earlier release sends 0, and the archiver's clock then stands in.</param>
    public static long TimeOf(long sent, TimeProvider clock) =>
        sent != 0 ? sent : clock.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>How many milliseconds another clock is ahead of a member's, or else behind it. 0 if all agree.
    /// </summary>
    /// <param name="offsets">See <see cref="IArchiveSource.ClockOffsets"/>.</param>
    public static long SkewAround(ulong member, IReadOnlyDictionary<ulong, long> offsets) =>
        offsets.TryGetValue(member, out long own)
            ? offsets.Values.Append(0).Select(each => each - own).Where(Differs).Aggregate(0L, Worse)
            : 0;

    /// <summary>A clock that is ahead is worse, because the one that counts may then date a write too early.</summary>
    public static long Worse(long first, long second) =>
        first > 0 || second > 0 ? Math.Max(first, second) : Math.Min(first, second);

    public static bool Agree(ulong first, ulong second, IReadOnlyDictionary<ulong, long> offsets) => first == second
        || (offsets.TryGetValue(first, out long one) && offsets.TryGetValue(second, out long other)
            && !Differs(one - other));

    /// <returns>Null if all clocks agree.</returns>
    public static string? Describe(ulong member, IReadOnlyDictionary<ulong, long> offsets)
    {
        if (SkewAround(member, offsets) == 0)
            return null;
        IEnumerable<string> others = offsets.OrderBy(each => each.Key)
            .Select(each => (Name: $"the member {each.Key:x}", Offset: each.Value)).Append(("the archiver", 0))
            .Where(each => Differs(each.Item2 - offsets[member]))
            .Select(each => $"{each.Item1} is {ArchiveTime.SkewText(each.Item2 - offsets[member])} it");
        return $"the archive has the times of the member {member:x}, but {string.Join(", and ", others)}";
    }

    private static bool Differs(long milliseconds) => Math.Abs(milliseconds) > TimeMark.Tolerance;
}
