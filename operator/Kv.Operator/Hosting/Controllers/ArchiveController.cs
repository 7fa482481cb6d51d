using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;

namespace Kv.Operator.Hosting.Controllers;

/// <summary>The controller that reconciles each cluster's archive.</summary>
public sealed class ArchiveController(ArchiveReconciler reconciler) : ClusterPartController(
    cluster => cluster.Spec.Archive is not null || cluster.Status?.Archive is not null)
{
    /// <summary>Maps the pod of an archiver to its cluster.</summary>
    public static IEnumerable<ObjectKey> ClusterOf(V1Pod pod) =>
        pod.GetLabel(ArchiverPod.Label) is { } cluster ? [new ObjectKey(pod.Namespace(), cluster)] : [];

    public static bool IsFailing(V1KvCluster cluster) => StoredArchive.Read(cluster).Problem is not null;

    /// <summary>Drops what the operator remembers about the archive of a deleted cluster.</summary>
    public override Task<ReconciliationResult<V1KvCluster>> DeletedAsync(
        V1KvCluster entity, CancellationToken cancellationToken)
    {
        reconciler.Forget(entity);
        return base.DeletedAsync(entity, cancellationToken);
    }

    /// <summary>Runs one pass over a cluster's archive. Returns the delay until the next pass, or null if none is
    /// needed.</summary>
    protected override async Task<TimeSpan?> ReconcilePartAsync(V1KvCluster cached, CancellationToken token)
    {
        // A routine pass is one that only a timer or the operator's start has asked for. It polls the archive without
        // the API server where it can.
        if (RoutineWork.IsCurrent)
            return await reconciler.PollAsync(cached, token);

        // A failing archive is reconciled before the other archives, but its API requests are sent at routine priority.
        // One broken bucket can make the archives of all clusters fail, and their requests must not delay the repair of
        // a cluster.
        RoutineWork.IsCurrent = IsFailing(cached);
        return await reconciler.ReconcileAsync(cached.Namespace() ?? "", cached.Name(), token);
    }
}
