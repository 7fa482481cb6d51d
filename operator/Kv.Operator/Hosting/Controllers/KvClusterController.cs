using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Api;
using Kv.Operator.Backups.Restores;
using Kv.Operator.Clusters;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Members;
using Kv.Operator.Sites;
using Microsoft.Extensions.Logging;

namespace Kv.Operator.Hosting.Controllers;

/// <summary>The KvCluster controller. Reconciling and finalizing run the same logic.</summary>
public sealed class KvClusterController(
    ClusterReconciler reconciler,
    SiteReconciler sites,
    RestoreReconciler restores,
    IKubernetesClient client,
    ILogger logger)
    : IEntityController<V1KvCluster>, IEntityFinalizer<V1KvCluster>
{
    /// <summary>The retry delay after the cluster rejects a change. Retrying sooner would not help.</summary>
    private static readonly TimeSpan AfterRefusal = TimeSpan.FromSeconds(1);

    /// <summary>Long, because this is the only write to a cluster at rest, and every watcher of it sees each one.
    /// </summary>
    private static readonly TimeSpan BetweenStamps = TimeSpan.FromMinutes(5);

    public Task<ReconciliationResult<V1KvCluster>> ReconcileAsync(
        V1KvCluster entity, CancellationToken cancellationToken) =>
        PassAsync(entity, otherwise: null, cancellationToken);

    /// <summary>Always requeues, because only the plan removes the finalizer, once cleanup is complete.</summary>
    public Task<ReconciliationResult<V1KvCluster>> FinalizeAsync(
        V1KvCluster entity, CancellationToken cancellationToken) => PassAsync(entity, AfterRefusal, cancellationToken);

    public async Task<ReconciliationResult<V1KvCluster>> DeletedAsync(
        V1KvCluster entity, CancellationToken cancellationToken)
    {
        await reconciler.ReconcileAsync(entity.Namespace() ?? "", entity.Name(), cancellationToken);
        return ReconciliationResult<V1KvCluster>.Success(entity);
    }

    private async Task<ReconciliationResult<V1KvCluster>> PassAsync(
        V1KvCluster entity, TimeSpan? otherwise, CancellationToken cancellationToken)
    {
        try
        {
            TimeSpan? again = await PassAsync(entity.Namespace() ?? "", entity.Name(), cancellationToken);
            if (again is { } pause)
                await StampAsync(entity, pause, cancellationToken);
            return ReconciliationResult<V1KvCluster>.Success(entity, again ?? otherwise);
        }
        catch (KubernetesException exception) when (exception.IsConflict)
        {
            // A concurrent write or a stale cache caused a conflict. Reconcile again.
            return ReconciliationResult<V1KvCluster>.Success(entity, TimeSpan.FromMilliseconds(100));
        }
    }

    /// <summary>A restore may be the remedy for a cluster that rejects every call, so it goes on after that too.
    /// </summary>
    private async Task<TimeSpan?> PassAsync(string @namespace, string name, CancellationToken cancellationToken)
    {
        TimeSpan? again;
        try
        {
            again = await reconciler.ReconcileAsync(@namespace, name, cancellationToken);
        }
        catch (MemberCallException exception)
        {
            Log.MemberRefused(logger, $"{@namespace}/{name}", exception.Message);
            again = AfterRefusal;
        }

        TimeSpan? ofSite = await sites.ReconcileAsync(@namespace, name, cancellationToken);
        return new[] { again, ofSite, await restores.ReconcileAsync(@namespace, name, cancellationToken) }.Min();
    }

    /// <summary>Renews status.observedAt, whose age shows that no operator is watching the cluster.</summary>
    /// <param name="pause">The time until the next pass, by which the stamp must not have become too old.</param>
    private async Task StampAsync(V1KvCluster cluster, TimeSpan pause, CancellationToken cancellationToken)
    {
        DateTime now = TimeProvider.System.GetUtcNow().UtcDateTime;
        if (cluster.Status.ObservedAt is not { } last || now + pause - last < BetweenStamps)
            return;
        try
        {
            await StatusWriter.SaveAsync(client, cluster, next => next.Status.ObservedAt = now, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsConflict || exception.IsNotFound)
        {
            // The pass has just changed the cluster. The next one tries again.
        }
    }
}
