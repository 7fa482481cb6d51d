using k8s.Models;
using Kv.Kubernetes.Json;

namespace Kv.Kubernetes.Reconciliation;

/// <summary>Removes finalizers without touching other fields. If the object was modified or replaced since it
/// was read, the server reports a conflict and the next reconcile retries.</summary>
public static class Finalizers
{
    /// <summary>Removes a finalizer from an object. Returns the updated object, or null if the object no longer
    /// exists.</summary>
    public static async Task<TEntity?> DetachAsync<TEntity>(
        IKubernetesClient client,
        TEntity entity,
        string name,
        CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        if (!entity.HasFinalizer(name))
            return entity;
        try
        {
            TEntity changed = KubernetesJson.Clone(entity);
            changed.RemoveFinalizer(name);
            return await client.PatchAsync(entity, changed, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsNotFound)
        {
            return null;
        }
    }
}
