using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Api;
using Kv.Operator.Backups.Restores;

namespace Kv.Operator.Hosting.Controllers;

/// <summary>The controller that ends a KvRestore whose cluster does not exist. Every other KvRestore is reconciled by
/// <see cref="KvClusterController"/>, together with its cluster.</summary>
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
