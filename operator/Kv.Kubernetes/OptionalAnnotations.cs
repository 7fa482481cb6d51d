using k8s.Models;
using Kv.Kubernetes.Json;

namespace Kv.Kubernetes;

/// <summary>Writes annotations that are useful, but that no work may wait for.</summary>
public static class OptionalAnnotations
{
    /// <summary>Sets an annotation, or removes it if the value is null. Does nothing if the object already has that
    /// value, or if the API server refuses the change.</summary>
    public static async Task TryAnnotateAsync<TEntity>(
        this IKubernetesClient client, TEntity entity, string key, string? value, CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        if (entity.GetAnnotation(key) == value)
            return;
        TEntity changed = KubernetesJson.Clone(entity);
        changed.SetAnnotation(key, value);
        try
        {
            await client.PatchAsync(entity, changed, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            // A policy may protect the object.
        }
    }
}
