using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration.Times;

namespace Kv.Operator.Backups.Schedules;

/// <summary>Selects the scheduled snapshots to delete. A verified snapshot expires when no retention rule keeps it. The
/// newest verified snapshot, locked ones and all unfinished ones are always kept. The last three failed snapshots are
/// kept for diagnosis. Only a verified snapshot of a regular run pushes older ones out. A restored one never does,
/// because any user who may create a KvSnapshot can make it look restored.
///
/// An unconfirmed snapshot expires like a verified one. Newer unconfirmed ones also count towards keepLast for it.
/// </summary>
public static class Retention
{
    private const int FailedMax = 3;

    public static IReadOnlyList<V1KvSnapshot> Expired(
        IEnumerable<V1KvSnapshot> snapshots, SnapshotRetention? retention, DateTimeOffset now)
    {
        V1KvSnapshot[] over =
        [
            .. snapshots.Where(each => SnapshotReport.IsOver(each) && each.DeletionTimestamp() is null)
                .OrderByDescending(SnapshotReport.TimeOf).ThenByDescending(each => each.Name(), StringComparer.Ordinal),
        ];
        IEnumerable<V1KvSnapshot> failed = over.Where(each => !SnapshotReport.IsWhole(each)).Skip(FailedMax);
        if (retention is null or { KeepLast: null, KeepFor: null })
            return [.. failed];

        DateTime? oldest = DurationText.Parse(retention.KeepFor) is { } span ? (now - span).UtcDateTime : null;
        V1KvSnapshot? lastKept = Counted(over).ElementAtOrDefault(Math.Max(1, retention.KeepLast ?? 1) - 1);
        V1KvSnapshot? lastUnconfirmed = over.Where(each => SnapshotReport.IsUnconfirmed(each) && !IsRestored(each))
            .ElementAtOrDefault(Math.Max(FailedMax, retention.KeepLast ?? 0) - 1);
        IEnumerable<V1KvSnapshot> aged = OlderThan(lastKept).Where(SnapshotReport.IsWhole);
        IEnumerable<V1KvSnapshot> surplus = OlderThan(lastUnconfirmed).Where(SnapshotReport.IsUnconfirmed);
        return [.. failed, .. aged.Union(surplus).Where(each => !IsKeptByTime(each))];

        IEnumerable<V1KvSnapshot> OlderThan(V1KvSnapshot? last) => over.SkipWhile(each => each != last).Skip(1);
        bool IsKeptByTime(V1KvSnapshot each) =>
            SnapshotReport.TimeOf(each) >= oldest || each.Status.LockedUntil >= now.UtcDateTime;
    }

    /// <summary>When a successful snapshot will expire if the coming runs succeed; null if they are too few, or
    /// nothing expires.</summary>
    public static DateTime? ExpiryOf(
        V1KvSnapshot snapshot, IEnumerable<V1KvSnapshot> group, SnapshotRetention? retention, DateTime[] runs)
    {
        DateTime taken = SnapshotReport.TimeOf(snapshot);
        int lacking = (retention?.KeepLast ?? 1) - Counted(group).Count(each => SnapshotReport.TimeOf(each) > taken);
        if (retention is null or { KeepLast: null, KeepFor: null } || lacking > runs.Length)
            return null;
        DateTime? aged = DurationText.Parse(retention.KeepFor) is { } span ? After(taken, span) : taken;
        return aged is null
            ? null
            : new[] { aged, lacking > 0 ? runs[lacking - 1] : taken, snapshot.Status.LockedUntil }.Max();
    }

    /// <returns>Null if the sum is beyond the calendar.</returns>
    public static DateTime? After(DateTime? time, TimeSpan? span) =>
        span < DateTime.MaxValue - time ? time + span : null;

    private static bool IsRestored(V1KvSnapshot snapshot) => snapshot.Status?.Restored == true;

    /// <summary>A change of the settings repeats a copy. Only the first copy of each snapshot counts.</summary>
    private static IEnumerable<V1KvSnapshot> Counted(IEnumerable<V1KvSnapshot> snapshots) => snapshots
        .Where(each => SnapshotReport.IsGood(each) && !IsRestored(each) && !SchedulePlan.IsExtraRun(each))
        .GroupBy(each => each.Spec.CopyOf ?? each.Name()).Select(same => same.MinBy(SnapshotReport.TimeOf)!);
}
