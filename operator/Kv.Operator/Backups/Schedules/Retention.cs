using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration.Times;

namespace Kv.Operator.Backups.Schedules;

/// <summary>Selects the snapshots of a schedule that are to be deleted. A verified snapshot expires when no retention
/// rule keeps it. The newest verified snapshot, all locked snapshots and all unfinished snapshots are always kept. The
/// last three failed snapshots are kept for diagnosis.
/// <para>Only a verified snapshot of a regular run, or of its retry, pushes older snapshots out. A restored snapshot
/// never does, because any user who may create a KvSnapshot can make it look restored.</para>
/// <para>An unconfirmed snapshot, whose file was written but could not be verified, expires like a verified snapshot.
/// It also expires when enough newer unconfirmed snapshots exist to fill keepLast.</para></summary>
public static class Retention
{
    private const int FailedMax = 3;

    /// <summary>Returns the finished snapshots that are to be deleted: the stored snapshots that neither keepLast,
    /// keepFor nor a bucket's lock keeps, and all failed snapshots except the newest three.</summary>
    /// <param name="retention">The spec's retention rules; null to delete only failed snapshots.</param>
    public static IReadOnlyList<V1KvSnapshot> Expired(
        IEnumerable<V1KvSnapshot> snapshots, SnapshotRetention? retention, DateTimeOffset now)
    {
        V1KvSnapshot[] finished =
        [
            .. snapshots.Where(each => SnapshotReport.IsOver(each) && each.DeletionTimestamp() is null)
                .OrderByDescending(SnapshotReport.TimeOf).ThenByDescending(each => each.Name(), StringComparer.Ordinal),
        ];

        // A snapshot is whole if its file was stored completely, whether or not it could be verified.
        IEnumerable<V1KvSnapshot> failed = finished.Where(each => !SnapshotReport.IsWhole(each)).Skip(FailedMax);
        if (retention is null or { KeepLast: null, KeepFor: null })
            return [.. failed];

        TimeSpan? keepFor = DurationText.Parse(retention.KeepFor);
        int keepLast = Math.Max(1, retention.KeepLast ?? 1);
        V1KvSnapshot? lastKept = Counted(finished).ElementAtOrDefault(keepLast - 1);
        IEnumerable<V1KvSnapshot> aged = OlderThan(lastKept).Where(SnapshotReport.IsWhole);

        // An unconfirmed snapshot is whole, but no member has confirmed its hash. Such snapshots push no verified
        // snapshot out, so they have a limit of their own, or they would pile up.
        V1KvSnapshot? lastUnconfirmed = finished.Where(each => SnapshotReport.IsUnconfirmed(each) && !IsRestored(each))
            .ElementAtOrDefault(Math.Max(FailedMax, keepLast) - 1);
        IEnumerable<V1KvSnapshot> surplus = OlderThan(lastUnconfirmed).Where(SnapshotReport.IsUnconfirmed);
        return [.. failed, .. aged.Union(surplus).Where(each => !IsKeptByTime(each))];

        IEnumerable<V1KvSnapshot> OlderThan(V1KvSnapshot? last) => finished.SkipWhile(each => each != last).Skip(1);
        bool IsKeptByTime(V1KvSnapshot each) =>
            now.UtcDateTime - SnapshotReport.TimeOf(each) <= keepFor || each.Status.LockedUntil >= now.UtcDateTime;
    }

    /// <summary>Predicts when a successful snapshot will expire, on the assumption that the coming runs succeed.
    /// Returns null if the retention deletes nothing, if the coming runs are too few to push the snapshot out, or if
    /// keepFor ends after the largest possible date.</summary>
    /// <param name="group">The snapshots that count towards keepLast together with this snapshot.</param>
    /// <param name="runs">The times of the schedule's coming runs.</param>
    public static DateTime? ExpiryOf(
        V1KvSnapshot snapshot, IEnumerable<V1KvSnapshot> group, SnapshotRetention? retention, DateTime[] runs)
    {
        DateTime taken = SnapshotReport.TimeOf(snapshot);
        int newerCount = Counted(group).Count(each => SnapshotReport.TimeOf(each) > taken);
        int runsNeeded = (retention?.KeepLast ?? 1) - newerCount;
        if (retention is null or { KeepLast: null, KeepFor: null } || runsNeeded > runs.Length)
            return null;

        DateTime? tooOldAt = DurationText.Parse(retention.KeepFor) is { } keepFor ? After(taken, keepFor) : taken;
        if (tooOldAt is null)
            return null;
        DateTime pushedOutAt = runsNeeded > 0 ? runs[runsNeeded - 1] : taken;
        return new[] { tooOldAt, pushedOutAt, snapshot.Status.LockedUntil }.Max();
    }

    /// <summary>Adds a span to a time. Returns null if either is missing, or if the sum is later than the largest
    /// possible date.</summary>
    public static DateTime? After(DateTime? time, TimeSpan? span) =>
        span < DateTime.MaxValue - time ? time + span : null;

    private static bool IsRestored(V1KvSnapshot snapshot) => snapshot.Status?.Restored == true;

    /// <summary>Returns the snapshots that count towards the retention rule keepLast. A snapshot can have several
    /// copies in the second destination, because a change of the settings makes the operator copy it again. Only the
    /// first of those copies counts.</summary>
    private static IEnumerable<V1KvSnapshot> Counted(IEnumerable<V1KvSnapshot> snapshots) => snapshots
        .Where(each => SnapshotReport.IsGood(each) && !IsRestored(each) && !SchedulePlan.IsExtraRun(each))
        .GroupBy(each => each.Spec.CopyOf ?? each.Name())
        .Select(same => same.MinBy(SnapshotReport.TimeOf)!);
}
