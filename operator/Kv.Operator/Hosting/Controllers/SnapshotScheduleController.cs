using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Api;
using Kv.Operator.Backups.Schedules;
using Kv.Operator.Backups.Snapshots.Model;

namespace Kv.Operator.Hosting.Controllers;

/// <summary>The controller for the snapshot schedules of clusters.</summary>
public sealed class SnapshotScheduleController(ScheduleReconciler reconciler) : ClusterPartController(
    cluster => cluster.Spec.Snapshots is not null || cluster.Status?.Snapshots is not null)
{
    /// <summary>Maps a snapshot to the cluster whose retention policy applies to it. The snapshot's label names that
    /// cluster if the operator made the snapshot: on schedule, before an upgrade, or as a copy of another. Other
    /// snapshots map to no cluster.</summary>
    public static IEnumerable<ObjectKey> ClusterOf(V1KvSnapshot snapshot)
    {
        string? cluster = snapshot.GetLabel(SnapshotNames.ScheduleLabel)
            ?? snapshot.GetLabel(SnapshotNames.UpgradeLabel)
            ?? snapshot.GetLabel(SnapshotNames.CopyLabel);
        return cluster is null ? [] : [new ObjectKey(snapshot.Namespace(), cluster)];
    }

    public static bool IsRunDue(V1KvCluster cluster) => cluster.Status.Snapshots is { } status &&
        (status.Current is not null || status.NextRun <= TimeProvider.System.GetUtcNow().UtcDateTime);

    /// <summary>Whether a change to a KvCluster requires a pass over the cluster's backups. Besides a user's edit, some
    /// changes of the status count. The cluster's ID, and whether it has a ready member, decide which snapshots are the
    /// cluster's own. A recovery counts even if it keeps the ID, because a snapshot is taken after each recovery.
    /// </summary>
    public static bool Matters(EntityChange<V1KvCluster> change)
    {
        if (ChangeFilters.ByIntent(change))
            return true;

        V1KvCluster before = change.Old!;
        V1KvCluster after = change.New;
        bool hasNewId = before.Status.ClusterId != after.Status.ClusterId;
        bool hasRecovered = before.Status.LastRecovery?.Number != after.Status.LastRecovery?.Number;
        bool hasNewHibernationStep = before.Status.Hibernation?.Step != after.Status.Hibernation?.Step;
        return hasNewId || hasRecovered || hasNewHibernationStep || IsServing(before) != IsServing(after);

        static bool IsServing(V1KvCluster cluster) => SnapshotJob.ReadyMembers(cluster).Count != 0;
    }

    protected override Task<TimeSpan?> ReconcilePartAsync(V1KvCluster cached, CancellationToken token) =>
        reconciler.ReconcileAsync(cached.Namespace() ?? "", cached.Name(), token);
}
