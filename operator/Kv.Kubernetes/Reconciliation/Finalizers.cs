using k8s.Models;
using Kv.Kubernetes.Json;

namespace Kv.Kubernetes.Reconciliation;

/// <summary>Adds and removes finalizers without touching other fields. If the object was modified or replaced since it
/// was read, the server reports a conflict and the next reconcile retries.</summary>
public static class Finalizers
{
    /// <returns>The updated object.</returns>
    public static Task<TEntity> AttachAsync<TEntity>(
        IKubernetesClient client,
        TEntity entity,
        IReadOnlyList<string> names,
        CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        string[] missing = [.. names.Where(each => !entity.HasFinalizer(each))];
        return missing.Length == 0
            ? Task.FromResult(entity)
            : client.PatchAsync(entity, Change(entity, [.. Of(entity), .. missing]), cancellationToken);
    }

    /// <returns>Null if the object no longer exists.</returns>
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
            string[] left = [.. Of(entity).Where(each => each != name)];
            return await client.PatchAsync(entity, Change(entity, left), cancellationToken);
        }
        catch (KubernetesException gone) when (gone.IsNotFound)
        {
            return null;
        }
    }

    private static IEnumerable<string> Of(IMetadata<V1ObjectMeta> entity) => entity.Metadata.Finalizers ?? [];

    private static V1Patch Change(IMetadata<V1ObjectMeta> entity, string[] finalizers) => MergePatches.Of(new
    {
        metadata = new { uid = entity.Uid(), resourceVersion = entity.ResourceVersion(), finalizers },
    });
}
