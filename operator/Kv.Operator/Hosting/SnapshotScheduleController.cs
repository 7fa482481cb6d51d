using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Api;
using Kv.Operator.Snapshots;

namespace Kv.Operator.Hosting;

/// <summary>The controller for the snapshot schedules of clusters.</summary>
public sealed class SnapshotScheduleController(ScheduleReconciler reconciler) : IEntityController<V1KvCluster>
{
    /// <summary>Maps a snapshot to the cluster whose retention policy applies to it.</summary>
    public static IEnumerable<ObjectKey> ClusterOf(V1KvSnapshot snapshot) =>
        (snapshot.GetLabel(SnapshotNames.ScheduleLabel) ?? snapshot.GetLabel(SnapshotNames.UpgradeLabel) ??
            snapshot.GetLabel(SnapshotNames.CopyLabel)) is { } cluster
            ? [new ObjectKey(snapshot.Namespace(), cluster)]
            : [];

    /// <summary>Which snapshots are a cluster's own also depends on its ID and on whether it serves.</summary>
    public static bool Matters(EntityChange<V1KvCluster> change) =>
        ChangeFilters.ByIntent(change) || change.Old!.Status.ClusterId != change.New.Status.ClusterId ||
        SnapshotJob.ReadyMembers(change.Old).Count == 0 != (SnapshotJob.ReadyMembers(change.New).Count == 0);

    public async Task<ReconciliationResult<V1KvCluster>> ReconcileAsync(
        V1KvCluster entity, CancellationToken cancellationToken)
    {
        // Skip clusters without a schedule, to save API requests.
        bool hasSchedule = entity.Spec.Snapshots is not null || entity.Status?.Snapshots is not null;
        try
        {
            TimeSpan? again = hasSchedule
                ? await reconciler.ReconcileAsync(entity.Namespace() ?? "", entity.Name(), cancellationToken)
                : null;
            return ReconciliationResult<V1KvCluster>.Success(entity, again);
        }
        catch (KubernetesException conflict) when (conflict.IsConflict)
        {
            // The cluster controller writes the same status, most often while the cluster forms.
            return ReconciliationResult<V1KvCluster>.Success(entity, TimeSpan.FromMilliseconds(200));
        }
    }

    public Task<ReconciliationResult<V1KvCluster>> DeletedAsync(
        V1KvCluster entity, CancellationToken cancellationToken) =>
        Task.FromResult(ReconciliationResult<V1KvCluster>.Success(entity));
}
