using Kv.Replication;

namespace Kv.Backup;

/// <summary>A part of a timeline that is encrypted for the same keys.</summary>
/// <param name="Recipients">Empty for plain files, and if the base does not name them.</param>
/// <param name="From">The first moment that needs no earlier period.</param>
public sealed record KeyPeriod(int Timeline, IReadOnlyList<string> Recipients, DateTime From, long FromRevision)
{
    /// <param name="bases">Oldest first.</param>
    public static IEnumerable<KeyPeriod> Of(int timeline, IEnumerable<BaseRecord> bases, LogEnd end)
    {
        KeyPeriod At(TimeMark mark, string? recipients) => new(
            timeline,
            recipients?.Split(',', StringSplitOptions.RemoveEmptyEntries) ?? [],
            ArchiveTime.ToTime(mark.Time),
            mark.Revision);

        BaseRecord? previous = null;
        foreach (BaseRecord next in bases)
        {
            string? between = WithoutBase(previous, next.Change);
            if (between is not null)
                yield return At(next.Mark, between);
            if (previous is null || (between ?? previous.Recipients) != next.Recipients)
                yield return At(next.Mark, next.Recipients);
            previous = next;
        }

        if (WithoutBase(previous, end.Change) is { } last)
            yield return At(end.Mark, last);
    }

    /// <summary>The recipients that got some of the log after a base, and were replaced before the next one.</summary>
    private static string? WithoutBase(BaseRecord? start, RecipientChange? change) =>
        start is not null && change is not null && change.Index > start.Index && change.Before != start.Recipients
            ? change.Before
            : null;
}
