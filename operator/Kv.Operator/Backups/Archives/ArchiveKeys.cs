using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Schedules;
using Kv.Operator.Clusters.Configuration.Times;

namespace Kv.Operator.Backups.Archives;

/// <summary>Compares the keys for which an archive is encrypted with the spec and the identity Secret.</summary>
internal sealed record ArchiveKeys(DestinationState Target, BackupKeys Secret)
{
    /// <summary>How often the archiver applies retention.</summary>
    private static readonly TimeSpan TrimInterval = TimeSpan.FromHours(1);

    /// <summary>Whether the Secret cannot decrypt what is archived from now on.</summary>
    public bool IsMismatch => Secret.Lack(Target.Recipients);

    /// <summary>Whether the archiver has yet to take a base for the present recipients.</summary>
    public bool AwaitsBase(ArchiverReport? report) =>
        report?.Keys?.LastOrDefault(each => each.Timeline == report.Timeline) is { } newest &&
        !newest.Recipients.ToHashSet().SetEquals(Target.Recipients);

    /// <summary>Leaves out the moments whose key was removed from the Secret. A Secret that does not even have the
    /// present key is reported instead, because it may be meant for something else.</summary>
    public ArchiverReport? Narrow(ArchiverReport? report)
    {
        if (report?.Keys is not { } periods || IsMismatch)
            return report;
        foreach (IGrouping<int, KeyPeriod> timeline in periods.GroupBy(each => each.Timeline)
            .Where(timeline => timeline.Any(each => Secret.Lack(each.Recipients))))
        {
            KeyPeriod? first = timeline.Reverse().TakeWhile(each => !Secret.Lack(each.Recipients)).LastOrDefault();
            if (timeline.Key == report.Timeline)
                report = report with { From = first?.From, FromRevision = first?.FromRevision };
            else if (report.Timelines?.FirstOrDefault(each => each.Timeline == timeline.Key) is { } earlier)
                (earlier.From, earlier.FromRevision) = (first?.From, first?.FromRevision);
        }

        return report;
    }

    /// <summary>Retention deletes a period once the base that follows it is older than keepFor.</summary>
    public KvOldKeyStatus[]? FindOld(IReadOnlyList<KeyPeriod> periods, ArchiveSpec spec) => Secret.FindOld(
        periods.Index(),
        Target.Recipients,
        each => each.Item.Recipients,
        each => Retention.After(
            periods.ElementAtOrDefault(each.Index + 1)?.From, DurationText.Parse(spec.KeepFor) + TrimInterval));
}
