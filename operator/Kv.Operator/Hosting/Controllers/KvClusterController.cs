using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Informers;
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
    /// <summary>The retry delay after a member has rejected a call from the operator. Retrying sooner would not help.
    /// The same delay applies to a cluster that is being finalized, if its pass asks for no other.</summary>
    private static readonly TimeSpan AfterRefusal = TimeSpan.FromSeconds(1);

    /// <summary>How often status.observedAt is renewed. The interval is long, because the renewal is the only write to
    /// an idle cluster, and every client that watches the KvCluster receives each write.</summary>
    private static readonly TimeSpan ObservedAtInterval = TimeSpan.FromMinutes(5);

    /// <summary>Whether a change to a KvCluster requires a pass. Besides a user's edit, the discovery of a mark counts,
    /// because a replaced source takes writes until a pass seals it.</summary>
    public static bool Matters(EntityChange<V1KvCluster> change) =>
        ChangeFilters.ByIntent(change) ||
        change.Old!.Status.Archive?.ReplacedBy != change.New.Status.Archive?.ReplacedBy;

    public Task<ReconciliationResult<V1KvCluster>> ReconcileAsync(
        V1KvCluster entity, CancellationToken cancellationToken) =>
        PassAsync(entity, defaultDelay: null, cancellationToken);

    /// <summary>Runs a reconcile pass for a cluster that is being deleted. The result always asks for a requeue, so
    /// that the runtime leaves the finalizer in place. The pass itself removes the finalizer once the cleanup is
    /// complete.</summary>
    public Task<ReconciliationResult<V1KvCluster>> FinalizeAsync(
        V1KvCluster entity, CancellationToken cancellationToken) => PassAsync(entity, AfterRefusal, cancellationToken);

    /// <summary>Runs a last pass for a KvCluster that no longer exists, so that the reconciler notices the deletion and
    /// drops what it remembers about the cluster.</summary>
    public async Task<ReconciliationResult<V1KvCluster>> DeletedAsync(
        V1KvCluster entity, CancellationToken cancellationToken)
    {
        await reconciler.ReconcileAsync(entity.Namespace() ?? "", entity.Name(), cancellationToken);
        return ReconciliationResult<V1KvCluster>.Success(entity);
    }

    /// <summary>Runs one reconcile pass over a cluster, renews the status's timestamp that shows that an operator is
    /// watching, and tells the controller runtime when to run the next pass.</summary>
    /// <param name="defaultDelay">The delay until the next pass if this pass asks for none; null for no further
    /// pass.</param>
    private async Task<ReconciliationResult<V1KvCluster>> PassAsync(
        V1KvCluster entity, TimeSpan? defaultDelay, CancellationToken cancellationToken)
    {
        try
        {
            TimeSpan? delay = await RunReconcilersAsync(entity.Namespace() ?? "", entity.Name(), cancellationToken);
            if (delay is { } untilNextPass)
                await RenewObservedAtAsync(entity, untilNextPass, cancellationToken);
            return ReconciliationResult<V1KvCluster>.Success(entity, delay ?? defaultDelay);
        }
        catch (KubernetesException exception) when (exception.IsConflict)
        {
            // A concurrent write or a stale cache caused a conflict. Reconcile again.
            return ReconciliationResult<V1KvCluster>.Success(entity, TimeSpan.FromMilliseconds(100));
        }
    }

    /// <summary>Reconciles the cluster, then its tasks as one of two sites, and then its KvRestores. The later steps
    /// run even if a member has rejected a call, because a restore may be the remedy for a cluster that rejects every
    /// call. Returns the shortest requeue delay that a step asks for, or null if no step asks for a requeue.</summary>
    private async Task<TimeSpan?> RunReconcilersAsync(
        string @namespace, string name, CancellationToken cancellationToken)
    {
        TimeSpan? delay;
        try
        {
            delay = await reconciler.ReconcileAsync(@namespace, name, cancellationToken);
        }
        catch (MemberCallException exception)
        {
            Log.MemberRefused(logger, $"{@namespace}/{name}", exception.Message);
            delay = AfterRefusal;
        }

        TimeSpan? siteDelay = await sites.ReconcileAsync(@namespace, name, cancellationToken);
        TimeSpan? restoreDelay = await restores.ReconcileAsync(@namespace, name, cancellationToken);
        return new[] { delay, siteDelay, restoreDelay }.Min();
    }

    /// <summary>Renews status.observedAt if the timestamp would become too old before the next pass. An old timestamp
    /// tells a reader that no operator is watching the cluster.</summary>
    /// <param name="untilNextPass">The time until the cluster's next pass.</param>
    private async Task RenewObservedAtAsync(
        V1KvCluster cluster, TimeSpan untilNextPass, CancellationToken cancellationToken)
    {
        DateTime now = TimeProvider.System.GetUtcNow().UtcDateTime;
        if (cluster.Status.ObservedAt is not { } last || now + untilNextPass - last < ObservedAtInterval)
            return;
        try
        {
            await StatusWriter.SaveAsync(client, cluster, next => next.Status.ObservedAt = now, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsConflict || exception.IsNotFound)
        {
            // The KvCluster has changed or disappeared since it was cached, usually through the pass that has just run.
            // The next pass tries to renew the timestamp again.
        }
    }
}
