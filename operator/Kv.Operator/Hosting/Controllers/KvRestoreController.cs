using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Api;
using Kv.Operator.Backups.Restores;

namespace Kv.Operator.Hosting.Controllers;

/// <summary>The controller for KvRestores that have no cluster. All others are reconciled with their cluster.</summary>
public sealed class KvRestoreController(RestoreReconciler reconciler) : IEntityController<V1KvRestore>
{
    public async Task<ReconciliationResult<V1KvRestore>> ReconcileAsync(
        V1KvRestore entity, CancellationToken cancellationToken)
    {
        await reconciler.AbandonAsync(entity, cancellationToken);
        return ReconciliationResult<V1KvRestore>.Success(entity);
    }

    public Task<ReconciliationResult<V1KvRestore>> DeletedAsync(
        V1KvRestore entity, CancellationToken cancellationToken) =>
        Task.FromResult(ReconciliationResult<V1KvRestore>.Success(entity));
}
