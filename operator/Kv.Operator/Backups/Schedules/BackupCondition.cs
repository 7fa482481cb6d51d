using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Schedules;

/// <summary>Computes the BackupReady condition: whether a recent, verified, scheduled snapshot exists. Deleted
/// and unproven snapshots do not count, nor do those of the data that a restore has replaced. The newest
/// must be readable with the present destination and Secrets.</summary>
/// <param name="cluster">A cluster with a snapshot schedule.</param>
/// <param name="now">The current time.</param>
internal sealed class BackupCondition(V1KvCluster cluster, DestinationState target, BackupKeys keys, DateTimeOffset now)
{
    /// <param name="snapshots">All snapshots of the schedule.</param>
    /// <param name="staleAt">When the newest verified snapshot becomes too old.</param>
    public V1Condition Judge(
        IReadOnlyList<V1KvSnapshot> snapshots, KvScheduleStatus schedule, DateTimeOffset? staleAt)
    {
        if (cluster.Spec.Snapshots!.Suspend == true)
            return Say("Unknown", "Suspended", "The schedule is suspended.");
        if (SchedulePlan.IsHibernated(cluster))
            return Say("Unknown", "Suspended", "The schedule is suspended while the cluster is hibernated.");
        if (ClusterLayout.IsStandbyCluster(cluster))
            return Say("Unknown", "Suspended", "The schedule is suspended until the standby is promoted.");
        if (keys.Lack(target.Recipients))
            return Say("False", "IdentityMismatch", keys.Mismatch);
        string cause = CauseOf(snapshots);
        DateTime? newest = NewestOf(snapshots, schedule.RestoredAt);
        if (newest is null && schedule.LastSuccess is { } gone && !(gone <= schedule.RestoredAt))
        {
            bool isUnproven =
                snapshots.Any(each => each.Status?.Restored == true && SnapshotReport.TimeOf(each) == gone);
            string fate = isUnproven ? "was restored without verifying its file" : "no longer exists";
            return Say("False", "NoneLeft", $"The last successful snapshot, from {gone:u}, {fate}.{cause}");
        }

        string? since = schedule.RestoredAt is { } restored ? $" since the restore at {restored:u}" : null;
        string last = newest is { } time
            ? $"The last successful snapshot is from {time:u}"
            : $"No snapshot has succeeded{since}";
        if (staleAt <= now)
            return Say("False", "TooOld", $"{last}. At least two scheduled runs have passed.{cause}");
        return newest is null
            ? Say("False", "NoneYet", $"No scheduled snapshot has succeeded{since ?? " yet"}.{cause}")
            : JudgeRecent(snapshots, schedule);
    }

    public V1Condition Refuse(string message) => Say("False", "InvalidSchedule", message);

    /// <summary>The completion time of the snapshot that <see cref="FindNewest"/> returns.</summary>
    public static DateTime? NewestOf(IEnumerable<V1KvSnapshot> snapshots, DateTime? since = null) =>
        FindNewest(snapshots, since) is { } newest ? SnapshotReport.TimeOf(newest) : null;

    /// <summary>The newest proven snapshot that is not being deleted.</summary>
    /// <param name="since">Snapshots that began before this time are ignored.</param>
    public static V1KvSnapshot? FindNewest(IEnumerable<V1KvSnapshot> snapshots, DateTime? since = null) => snapshots
        .Where(each => SnapshotReport.IsProven(each) && each.DeletionTimestamp() is null)
        .Where(each => since is null || each.Status.StartedAt >= since).MaxBy(SnapshotReport.TimeOf);

    /// <summary>The snapshot that ended last, if it has failed or is unconfirmed.</summary>
    public static V1KvSnapshot? FindFailure(IEnumerable<V1KvSnapshot> snapshots) =>
        snapshots.Where(each => SnapshotReport.IsOver(each) && each.Status.Restored != true)
            .MaxBy(SnapshotReport.TimeOf)
            is { } last && !SnapshotReport.IsGood(last) ? last : null;

    private V1Condition JudgeRecent(IReadOnlyList<V1KvSnapshot> snapshots, KvScheduleStatus schedule)
    {
        if (target.Reaches(FindNewest(snapshots, schedule.RestoredAt)!))
        {
            // The access test alone also fails for credentials that merely may not delete.
            if (target.Access is { Status: "False" } lost && FindFailure(snapshots) is not null)
                return Say("False", "AccessLost", $"The last snapshot has failed. {lost.Message}");
            string advice = target.Recipients.Count > 0 && keys.Held is null
                ? $" To restore it, first create the Secret {keys.Secret} with the private key."
                : "";
            return Say("True", "Recent", "The last successful snapshot is less than two schedule intervals old." +
                advice + keys.Describe(schedule.OldKeys));
        }

        const string Changed =
            "No scheduled snapshot has succeeded with the present destination, recipients and credentials.";
        if (target.Access is { Status: "False" } denied)
            return Say("False", "ChangeFailed", $"{Changed} {denied.Message}");
        return FindFailure(snapshots) is { } failed && (schedule.Current is null || schedule.Retries > 0)
            ? Say("False", "ChangeFailed", Changed + CauseOf([failed]))
            : Say("Unknown", "SettingsChanged", Changed + CauseOf(snapshots));
    }

    /// <summary>The newest snapshot's message if it is pending, stuck, failed or unconfirmed, as a suffix.</summary>
    private static string CauseOf(IEnumerable<V1KvSnapshot> snapshots)
    {
        V1KvSnapshot? last = snapshots.Where(each => each.DeletionTimestamp() is null)
            .OrderBy(each => each.Status?.Restored == true ? SnapshotReport.TimeOf(each) : each.CreationTimestamp())
            .ThenBy(each => each.Name(), StringComparer.Ordinal)
            .LastOrDefault();
        return last?.Status is { Phase: SnapshotReport.Pending or SnapshotReport.Failed, Message.Length: > 0 }
            or { Phase: SnapshotReport.Running, JobProblem: not null }
            or { Phase: SnapshotReport.Done, Verified: false }
            ? $" The KvSnapshot {last.Name()} is in phase {last.Status.Phase}: {last.Status.Message}"
            : "";
    }

    private V1Condition Say(string status, string reason, string message)
    {
        var assessment = new Assessment(status, reason, message);
        V1Condition condition =
            StatusWriter.Condition(cluster, SchedulePlan.ConditionType, assessment, now.UtcDateTime);
        condition.ObservedGeneration = cluster.Generation();
        return condition;
    }
}
