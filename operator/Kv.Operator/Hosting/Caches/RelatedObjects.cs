using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Schedules;
using Kv.Operator.Backups.Snapshots.Deletion;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Problems;

namespace Kv.Operator.Hosting.Caches;

/// <summary>Sums up the KvSnapshots and KvUsers of a cluster for its status. They come from the operator's caches, so
/// this costs no request.</summary>
internal sealed class RelatedObjects(
    Func<V1KvCluster, IEnumerable<V1KvSnapshot>> snapshotsOf,
    Func<V1KvCluster, IEnumerable<V1KvUser>> usersOf,
    FailedDeletions deletions)
{
    public RelatedState StateOf(V1KvCluster cluster)
    {
        // A KvSnapshot that is older than the KvCluster may belong to a deleted cluster of the same name. The cache
        // lacks the fields that would show that, so such a snapshot counts only through the schedule's status.
        V1KvSnapshot[] snapshots =
        [
            .. snapshotsOf(cluster).Where(each => each.Status?.Restored != true && each.DeletionTimestamp() is null)
                .Where(each => !(SnapshotReport.TimeOf(each) < cluster.CreationTimestamp())),
        ];
        Assessment?[] problems = [FindFailedSnapshot(snapshots), FindRefusedUser(cluster), deletions.Find(cluster)];

        // A copy is completed later than its original, but has no newer data.
        DateTime? newest = BackupCondition.NewestOf(snapshots.Where(each => !IsCopy(each)));
        return new RelatedState(newest, [.. problems.OfType<Assessment>().Select(each => each.Shorten())]);
    }

    private static bool IsCopy(V1KvSnapshot snapshot) => snapshot.Spec.CopyOf is not null;

    /// <summary>A failed copy and a failed snapshot before an upgrade are left out, because the conditions CopyReady
    /// and Degraded report them for as long as they matter.</summary>
    private static Assessment? FindFailedSnapshot(V1KvSnapshot[] snapshots)
    {
        IEnumerable<V1KvSnapshot> relevant = snapshots.Where(each => !IsCopy(each))
            .Where(each => SnapshotReport.IsGood(each) || each.GetLabel(SnapshotNames.UpgradeLabel) is null);
        if (BackupCondition.FindFailure(relevant) is not { } failed)
            return null;
        return Assessment.Problem(
            ObservedKinds.SnapshotFailed.Reason,
            $"The last KvSnapshot, {failed.Name()}, is not a verified backup. {failed.Status.Message}");
    }

    private Assessment? FindRefusedUser(V1KvCluster cluster)
    {
        V1KvUser[] refused =
        [
            .. usersOf(cluster)
                .Where(user => user.Status?.Phase is not (null or UserPhases.Ready or UserPhases.Pending))
                .OrderBy(user => user.Name(), StringComparer.Ordinal),
        ];
        if (refused is not [var first, ..])
            return null;
        string others = refused.Length > 1 ? $" In all, {refused.Length} KvUsers are refused." : "";
        return Assessment.Problem(
            ObservedKinds.UserRefused.Reason,
            $"The KvUser {first.Name()} has the phase {first.Status.Phase}. {first.Status.Message}{others}");
    }
}
