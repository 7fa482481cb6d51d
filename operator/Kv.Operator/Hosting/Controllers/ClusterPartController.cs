using Kv.Kubernetes;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Api;

namespace Kv.Operator.Hosting.Controllers;

/// <summary>The controller for an optional feature of a cluster, such as its archive. The feature owns its own fields
/// in the cluster's status.</summary>
/// <param name="hasPart">Tells whether a cluster uses the feature. Clusters that do not are skipped, to save API
/// requests.</param>
public abstract class ClusterPartController(Func<V1KvCluster, bool> hasPart) : IEntityController<V1KvCluster>
{
    /// <summary>Reconciles one optional feature of a cluster, such as its snapshot schedule, if the cluster uses that
    /// feature. The result asks for another pass after the delay that the feature wants.</summary>
    public async Task<ReconciliationResult<V1KvCluster>> ReconcileAsync(
        V1KvCluster entity, CancellationToken cancellationToken)
    {
        try
        {
            TimeSpan? requeueAfter = hasPart(entity) ? await ReconcilePartAsync(entity, cancellationToken) : null;
            return ReconciliationResult<V1KvCluster>.Success(entity, requeueAfter);
        }
        catch (KubernetesException exception) when (exception.IsConflict)
        {
            // The write conflicted with the main cluster controller, which writes the same status, most often while the
            // cluster forms. The pass is repeated shortly.
            return ReconciliationResult<V1KvCluster>.Success(entity, TimeSpan.FromMilliseconds(200));
        }
    }

    public virtual Task<ReconciliationResult<V1KvCluster>> DeletedAsync(
        V1KvCluster entity, CancellationToken cancellationToken) =>
        Task.FromResult(ReconciliationResult<V1KvCluster>.Success(entity));

    /// <summary>Runs one reconcile pass over the optional feature that this controller manages, such as a cluster's
    /// snapshot schedule.</summary>
    /// <returns>The delay until the feature should be reconciled again, or null if no further pass needs to be
    /// scheduled.</returns>
    protected abstract Task<TimeSpan?> ReconcilePartAsync(V1KvCluster cached, CancellationToken token);
}
