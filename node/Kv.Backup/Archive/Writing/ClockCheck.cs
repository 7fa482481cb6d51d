using Kv.Replication;

namespace Kv.Backup;

/// <summary>Compares the clocks of the archiver and the other members with the leader's clock, which dates the
/// archive's entries.</summary>
internal static class ClockCheck
{
    /// <summary>The <see cref="Worse">worst</see> skew of any other clock against a member's, in milliseconds. It is
    /// positive if the other clock is ahead, and 0 if all clocks agree.</summary>
    /// <param name="offsets">See <see cref="IArchiveSource.ClockOffsets"/>.</param>
    public static long SkewAround(ulong member, IReadOnlyDictionary<ulong, long> offsets) =>
        offsets.TryGetValue(member, out long own)
            ? offsets.Values.Append(0).Select(each => each - own).Where(Differs).Aggregate(0L, Worse)
            : 0;

    /// <summary>Returns the worse of two skews. A positive skew is worse than a negative one: the leader may then date
    /// writes too early, so a restore could include writes made after its target.</summary>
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
