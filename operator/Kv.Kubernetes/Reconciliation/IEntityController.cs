using k8s.Models;

namespace Kv.Kubernetes.Reconciliation;

/// <summary>Makes the actual state match an object's spec. A controller receives a copy of the cached object, is never
/// called concurrently for the same key, and must be idempotent.</summary>
public interface IEntityController<TEntity>
    where TEntity : k8s.IKubernetesObject<V1ObjectMeta>
{
    /// <summary>Called when the object may have changed. Exceptions other than <see cref="TerminalReconcileException"/>
    /// are retried indefinitely, with backoff.</summary>
    Task<ReconciliationResult<TEntity>> ReconcileAsync(TEntity entity, CancellationToken cancellationToken);

    /// <summary>Called after the object is deleted. Deletions while the operator is down are missed, so use a finalizer
    /// for required cleanup.</summary>
    Task<ReconciliationResult<TEntity>> DeletedAsync(TEntity entity, CancellationToken cancellationToken);
}
