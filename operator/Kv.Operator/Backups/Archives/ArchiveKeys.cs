using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Schedules;
using Kv.Operator.Clusters.Configuration.Times;

namespace Kv.Operator.Backups.Archives;

/// <summary>Compares the keys for which a cluster's archive is encrypted with the recipients (public keys) in the spec,
/// and with the private keys in the cluster's identity Secret. The comparison shows which parts of the archive a
/// restore could decrypt.</summary>
/// <param name="Target">The archive's destination, with the recipients that the spec names now.</param>
/// <param name="Secret">The keys in the identity Secret, from which a restore takes its private keys.</param>
internal sealed record ArchiveKeys(DestinationState Target, BackupKeys Secret)
{
    /// <summary>How often the archiver deletes expired files. An expired file can remain for this long.</summary>
    private static readonly TimeSpan TrimInterval = TimeSpan.FromHours(1);

    /// <summary>Whether the Secret with the private keys exists, but cannot decrypt the files that the archiver writes
    /// for the public keys that the spec names now.</summary>
    public bool IsMismatch => Secret.Lack(Target.Recipients);

    /// <summary>Whether the archive's newest files are still encrypted for earlier public keys, because the archiver
    /// has not yet taken a base (a snapshot from which the log is replayed) for the present keys.</summary>
    public bool AwaitsBase(ArchiverReport? report) =>
        report?.Keys?.LastOrDefault(each => each.Timeline == report.Timeline) is { } newest &&
        !newest.Recipients.ToHashSet().SetEquals(Target.Recipients);

    /// <summary>Removes from a report's restorable ranges the moments that cannot be decrypted, because their private
    /// key is no longer in the identity Secret. If the Secret lacks even the present key, the report stays unchanged
    /// and that mismatch is reported instead, because the Secret may be meant for something else.</summary>
    public ArchiverReport? Narrow(ArchiverReport? report)
    {
        if (report?.Keys is not { } periods || IsMismatch)
            return report;
        foreach (IGrouping<int, KeyPeriod> timeline in periods.GroupBy(each => each.Timeline))
        {
            if (!timeline.Any(each => Secret.Lack(each.Recipients)))
                continue;

            // The range now begins after the last period that cannot be decrypted. If that is the newest period, the
            // range has no beginning.
            KeyPeriod? first = timeline.Reverse().TakeWhile(each => !Secret.Lack(each.Recipients)).LastOrDefault();
            if (timeline.Key == report.Timeline)
                report = report with { From = first?.From, FromRevision = first?.FromRevision };
            else if (report.Timelines?.FirstOrDefault(each => each.Timeline == timeline.Key) is { } earlier)
                (earlier.From, earlier.FromRevision) = (first?.From, first?.FromRevision);
        }

        return report;
    }

    /// <summary>Lists the encryption keys that the spec no longer names but that parts of the archive still need, each
    /// with the time until which it is needed. Retention deletes a period of the archive once the snapshot that begins
    /// the next period is older than spec.archive.keepFor.</summary>
    /// <returns>Null if the archive needs no earlier key.</returns>
    public KvOldKeyStatus[]? FindOld(IReadOnlyList<KeyPeriod> periods, ArchiveSpec spec) => Secret.FindOld(
        periods.Index(),
        Target.Recipients,
        each => each.Item.Recipients,
        each => Retention.After(
            periods.ElementAtOrDefault(each.Index + 1)?.From, DurationText.Parse(spec.KeepFor) + TrimInterval));
}
