using k8s.Models;

namespace Kv.Kubernetes.Reconciliation;

/// <summary>Cleans up before the server removes an object.</summary>
public interface IEntityFinalizer<TEntity>
    where TEntity : k8s.IKubernetesObject<V1ObjectMeta>
{
    /// <summary>Cleans up for an object that is being deleted. A success without a requeue delay removes the finalizer.
    /// With a delay, this method is called again after that delay or on the next change.</summary>
    Task<ReconciliationResult<TEntity>> FinalizeAsync(TEntity entity, CancellationToken cancellationToken);
}
