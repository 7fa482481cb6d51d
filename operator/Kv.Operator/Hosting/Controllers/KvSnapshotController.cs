using k8s.Models;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Hosting.Caches;

namespace Kv.Operator.Hosting.Controllers;

/// <summary>The KvSnapshot controller.</summary>
public sealed class KvSnapshotController(SnapshotReconciler reconciler)
    : IEntityController<V1KvSnapshot>, IEntityFinalizer<V1KvSnapshot>
{
    /// <summary>Advances a KvSnapshot by one step, such as starting its Job or recording the Job's result, and tells
    /// the controller runtime when to look at it again.</summary>
    public async Task<ReconciliationResult<V1KvSnapshot>> ReconcileAsync(
        V1KvSnapshot entity, CancellationToken cancellationToken)
    {
        // A finished snapshot is skipped unless its finalizer must be added or removed. Otherwise refilling the cache
        // would cost one API request for each snapshot.
        if (CacheShrinker.IsSettled(entity))
        {
            bool hasFinalizer = entity.HasFinalizer(SnapshotNames.Finalizer);
            bool needsFinalizer = await reconciler.NeedsFinalizerAsync(entity, cancellationToken);
            if (hasFinalizer == needsFinalizer)
                return ReconciliationResult<V1KvSnapshot>.Success(entity);
        }

        TimeSpan? delay = await reconciler.ReconcileAsync(entity.Namespace() ?? "", entity.Name(), cancellationToken);
        return ReconciliationResult<V1KvSnapshot>.Success(entity, delay);
    }

    /// <summary>Reconciles a snapshot that is being deleted. The result always asks for a requeue, so that the runtime
    /// leaves the finalizer in place. The snapshot reconciler itself removes the finalizer.</summary>
    public async Task<ReconciliationResult<V1KvSnapshot>> FinalizeAsync(
        V1KvSnapshot entity, CancellationToken cancellationToken)
    {
        TimeSpan? delay = await reconciler.ReconcileAsync(entity.Namespace() ?? "", entity.Name(), cancellationToken);
        return ReconciliationResult<V1KvSnapshot>.Success(entity, delay ?? TimeSpan.FromSeconds(1));
    }

    public Task<ReconciliationResult<V1KvSnapshot>> DeletedAsync(
        V1KvSnapshot entity, CancellationToken cancellationToken) =>
        Task.FromResult(ReconciliationResult<V1KvSnapshot>.Success(entity));
}
