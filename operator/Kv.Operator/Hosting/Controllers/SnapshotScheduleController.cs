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
    /// <summary>Maps a snapshot to the cluster whose retention policy applies to it.</summary>
    public static IEnumerable<ObjectKey> ClusterOf(V1KvSnapshot snapshot) =>
        (snapshot.GetLabel(SnapshotNames.ScheduleLabel) ?? snapshot.GetLabel(SnapshotNames.UpgradeLabel) ??
            snapshot.GetLabel(SnapshotNames.CopyLabel)) is { } cluster
            ? [new ObjectKey(snapshot.Namespace(), cluster)]
            : [];

    public static bool IsRunDue(V1KvCluster cluster) => cluster.Status.Snapshots is { } status &&
        (status.Current is not null || status.NextRun <= TimeProvider.System.GetUtcNow().UtcDateTime);

    /// <summary>Which snapshots are a cluster's own also depends on its ID and on whether it serves. A
    /// snapshot follows each recovery, also one that keeps the ID.</summary>
    public static bool Matters(EntityChange<V1KvCluster> change) =>
        ChangeFilters.ByIntent(change) || change.Old!.Status.ClusterId != change.New.Status.ClusterId ||
        change.Old.Status.LastRecovery?.Number != change.New.Status.LastRecovery?.Number ||
        change.Old.Status.Hibernation?.Step != change.New.Status.Hibernation?.Step ||
        SnapshotJob.ReadyMembers(change.Old).Count == 0 != (SnapshotJob.ReadyMembers(change.New).Count == 0);

    protected override Task<TimeSpan?> ReconcilePartAsync(V1KvCluster cached, CancellationToken token) =>
        reconciler.ReconcileAsync(cached.Namespace() ?? "", cached.Name(), token);
}
