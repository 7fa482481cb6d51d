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
    public async Task<ReconciliationResult<V1KvSnapshot>> ReconcileAsync(
        V1KvSnapshot entity, CancellationToken cancellationToken)
    {
        // Skip finished snapshots, so that refilling the cache does not cost one API request for each.
        bool isAtRest = CacheShrinker.IsSettled(entity) && entity.HasFinalizer(SnapshotNames.Finalizer) ==
            await reconciler.NeedsFinalizerAsync(entity, cancellationToken);
        TimeSpan? again = isAtRest
            ? null
            : await reconciler.ReconcileAsync(entity.Namespace() ?? "", entity.Name(), cancellationToken);
        return ReconciliationResult<V1KvSnapshot>.Success(entity, again);
    }

    /// <summary>Always requeues, because only the snapshot reconciler removes the finalizer.</summary>
    public async Task<ReconciliationResult<V1KvSnapshot>> FinalizeAsync(
        V1KvSnapshot entity, CancellationToken cancellationToken)
    {
        TimeSpan? again = await reconciler.ReconcileAsync(entity.Namespace() ?? "", entity.Name(), cancellationToken);
        return ReconciliationResult<V1KvSnapshot>.Success(entity, again ?? TimeSpan.FromSeconds(1));
    }

    public Task<ReconciliationResult<V1KvSnapshot>> DeletedAsync(
        V1KvSnapshot entity, CancellationToken cancellationToken) =>
        Task.FromResult(ReconciliationResult<V1KvSnapshot>.Success(entity));
}
