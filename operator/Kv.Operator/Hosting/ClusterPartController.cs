using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Api;

namespace Kv.Operator.Hosting;

/// <summary>The controller for an optional feature of a cluster, such as its archive. The feature owns its own fields
/// in the cluster's status.</summary>
/// <param name="hasPart">Whether a cluster uses the feature. Other clusters are skipped, to save API requests.</param>
/// <param name="reconcile">Gets the namespace and the name, and returns the requeue delay.</param>
public class ClusterPartController(
    Func<V1KvCluster, bool> hasPart, Func<string, string, CancellationToken, Task<TimeSpan?>> reconcile)
    : IEntityController<V1KvCluster>
{
    public async Task<ReconciliationResult<V1KvCluster>> ReconcileAsync(
        V1KvCluster entity, CancellationToken cancellationToken)
    {
        try
        {
            TimeSpan? again =
                hasPart(entity) ? await reconcile(entity.Namespace() ?? "", entity.Name(), cancellationToken) : null;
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
