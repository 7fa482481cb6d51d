using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Schedules;

/// <summary>Computes the condition BackupReady, which says whether a recent scheduled snapshot exists and has been
/// verified. A snapshot does not count if it is being deleted, if its file has not been verified, or if it holds data
/// that a restore has since replaced. The newest snapshot must also be readable with the present destination and
/// Secrets.</summary>
/// <param name="cluster">A cluster with a snapshot schedule.</param>
/// <param name="target">The schedule's destination, with the result of the test of its permissions.</param>
/// <param name="keys">The keys with which a restore could decrypt the snapshots.</param>
internal sealed class BackupCondition(V1KvCluster cluster, DestinationState target, BackupKeys keys, DateTimeOffset now)
{
    /// <summary>Assesses whether the schedule has a recent, verified snapshot that can still be read, for the condition
    /// BackupReady.</summary>
    /// <param name="snapshots">All snapshots of the schedule.</param>
    /// <param name="staleAt">The time at which the newest verified snapshot becomes too old; null if it never does.
    /// </param>
    public Assessment Assess(IReadOnlyList<V1KvSnapshot> snapshots, KvScheduleStatus schedule, DateTimeOffset? staleAt)
    {
        if (cluster.Spec.Snapshots!.Suspend == true)
            return Assessment.Unknown(Reasons.Suspended, "The schedule is suspended.");
        if (SchedulePlan.IsHibernated(cluster))
            return Assessment.Unknown(Reasons.Suspended, "The schedule is suspended while the cluster is hibernated.");
        if (ClusterLayout.IsStandbyCluster(cluster))
            return Assessment.Unknown(Reasons.Suspended, "The schedule is suspended until the standby is promoted.");
        if (keys.Lack(target.Recipients))
            return Assessment.False(Reasons.IdentityMismatch, keys.Mismatch);

        // The cause quotes the problem of the newest snapshot, if it has one. RestoredAt is when the cluster was last
        // restored, and snapshots from before that time hold data that was replaced.
        string cause = CauseOf(snapshots);
        DateTime? newest = NewestOf(snapshots, schedule.RestoredAt);
        bool isLastSuccessBeforeRestore = schedule.LastSuccess <= schedule.RestoredAt;
        if (newest is null && schedule.LastSuccess is { } gone && !isLastSuccessBeforeRestore)
        {
            bool isUnverified =
                snapshots.Any(each => each.Status?.Restored == true && SnapshotReport.TimeOf(each) == gone);
            string fate = isUnverified ? "was restored without verifying its file" : "no longer exists";
            return Assessment.False(Reasons.NoneLeft, $"The last successful snapshot, from {gone:u}, {fate}.{cause}");
        }

        string? since = schedule.RestoredAt is { } restored ? $" since the restore at {restored:u}" : null;
        string last = newest is { } time
            ? $"The last successful snapshot is from {time:u}"
            : $"No snapshot has succeeded{since}";
        if (staleAt <= now)
            return Assessment.False("TooOld", $"{last}. At least two scheduled runs have passed.{cause}");
        if (newest is null)
            return Assessment.False(Reasons.NoneYet, $"No scheduled snapshot has succeeded{since ?? " yet"}.{cause}");
        return AssessRecent(snapshots, schedule);
    }

    /// <summary>Turns the assessment of the cluster's scheduled snapshots into the condition BackupReady, marked with
    /// the cluster's present generation.</summary>
    public V1Condition ToCondition(Assessment assessment)
    {
        V1Condition condition =
            StatusWriter.Condition(cluster, SchedulePlan.ConditionType, assessment, now.UtcDateTime);
        condition.ObservedGeneration = cluster.Generation();
        return condition;
    }

    /// <summary>Returns the completion time of the snapshot that <see cref="FindNewest"/> finds; null if there is no
    /// such snapshot.</summary>
    public static DateTime? NewestOf(IEnumerable<V1KvSnapshot> snapshots, DateTime? since = null) =>
        FindNewest(snapshots, since) is { } newest ? SnapshotReport.TimeOf(newest) : null;

    /// <summary>Returns the newest snapshot whose file is known to be good and that is not being deleted; null if there
    /// is no such snapshot.</summary>
    /// <param name="since">Snapshots that began before this time are ignored.</param>
    public static V1KvSnapshot? FindNewest(IEnumerable<V1KvSnapshot> snapshots, DateTime? since = null) => snapshots
        .Where(each => SnapshotReport.IsProven(each) && each.DeletionTimestamp() is null)
        .Where(each => since is null || each.Status.StartedAt >= since).MaxBy(SnapshotReport.TimeOf);

    /// <summary>Returns the snapshot that has ended last if that snapshot has failed or could not be verified;
    /// otherwise null. KvSnapshots that a backup tool or an import has restored do not count.</summary>
    public static V1KvSnapshot? FindFailure(IEnumerable<V1KvSnapshot> snapshots)
    {
        V1KvSnapshot? last = snapshots.Where(each => SnapshotReport.IsOver(each) && each.Status.Restored != true)
            .MaxBy(SnapshotReport.TimeOf);
        return last is null || SnapshotReport.IsGood(last) ? null : last;
    }

    /// <summary>Assesses a schedule that has a recent snapshot. What remains to check is whether that snapshot can be
    /// read with the present settings.</summary>
    private Assessment AssessRecent(IReadOnlyList<V1KvSnapshot> snapshots, KvScheduleStatus schedule)
    {
        string? accessProblem = target.Access is { Outcome: AccessOutcome.Failed } denied ? denied.Message : null;
        V1KvSnapshot? failed = FindFailure(snapshots);
        if (target.Reaches(FindNewest(snapshots, schedule.RestoredAt)!))
        {
            // A failed access test counts only together with a failed snapshot, because the test also fails for
            // credentials that merely may not delete.
            if (accessProblem is not null && failed is not null)
                return Assessment.False("AccessLost", $"The last snapshot has failed. {accessProblem}");

            const string Recent = "The last successful snapshot is less than two schedule intervals old.";
            string advice = target.Recipients.Count > 0 && keys.Held is null
                ? $" To restore it, first create the Secret {keys.Secret} with the private key."
                : "";
            return Assessment.True("Recent", Recent + advice + keys.Describe(schedule.OldKeys));
        }

        const string Changed =
            "No scheduled snapshot has succeeded with the present destination, recipients and credentials.";
        if (accessProblem is not null)
            return Assessment.False("ChangeFailed", $"{Changed} {accessProblem}");

        // While the first attempt with the new settings runs, an earlier failure says nothing about those settings.
        bool isFirstAttemptRunning = schedule.Current is not null && (schedule.Retries ?? 0) <= 0;
        return failed is not null && !isFirstAttemptRunning
            ? Assessment.False("ChangeFailed", Changed + CauseOf([failed]))
            : Assessment.Unknown("SettingsChanged", Changed + CauseOf(snapshots));
    }

    /// <summary>Returns a sentence to append to the condition's message, which quotes the newest snapshot if that
    /// snapshot is pending, stuck, failed or unverified. Otherwise the result is empty.</summary>
    private static string CauseOf(IEnumerable<V1KvSnapshot> snapshots)
    {
        V1KvSnapshot? last = snapshots.Where(each => each.DeletionTimestamp() is null)
            .OrderBy(each => each.Status?.Restored == true ? SnapshotReport.TimeOf(each) : each.CreationTimestamp())
            .ThenBy(each => each.Name(), StringComparer.Ordinal)
            .LastOrDefault();
        bool hasProblem = last?.Status switch
        {
            { Phase: SnapshotReport.Pending or SnapshotReport.Failed, Message.Length: > 0 } => true,
            { Phase: SnapshotReport.Running, JobProblem: not null } => true,
            { Phase: SnapshotReport.Done, Verified: false } => true,
            _ => false,
        };
        if (last is null || !hasProblem)
            return "";
        return $" The KvSnapshot {last.Name()} is in phase {last.Status!.Phase}: {last.Status.Message}";
    }
}
