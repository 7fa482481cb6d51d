using System.Net;
using k8s.Models;
using Kv.Kubernetes.Json;

namespace Kv.Kubernetes;

/// <summary>Convenience methods for common client operations.</summary>
public static class KubernetesClientExtensions
{
    /// <summary>The page size of client-go and kubectl.</summary>
    private const int PageSize = 500;

    private const int ModifyTriesMax = 5;
    private static readonly TimeSpan ModifyPause = TimeSpan.FromMilliseconds(10);

    /// <summary>Reads all pages. The result includes the resource version to watch from.</summary>
    public static Task<KubernetesList<TEntity>> ListAllAsync<TEntity>(
        this IKubernetesClient client,
        ListOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        client.ListAllAsync<TEntity>(options, entity => entity, cancellationToken);

    /// <summary>Reads all pages of a list, and lets the caller shrink the objects on the way.</summary>
    /// <param name="prepare">Is called for each object before the next page is read, and can remove parts of the object
    /// to save memory.</param>
    public static async Task<KubernetesList<TEntity>> ListAllAsync<TEntity>(
        this IKubernetesClient client,
        ListOptions options,
        Func<TEntity, TEntity> prepare,
        CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        async Task<KubernetesList<TEntity>> ReadAsync(ListOptions part)
        {
            KubernetesList<TEntity> read = await client.ListPageAsync<TEntity>(part, cancellationToken);
            read.Items = [.. read.Items.Select(prepare)];
            return read;
        }

        var all = await ReadAsync(options with { Limit = PageSize });
        for (string? next = all.Metadata.ContinueProperty; !string.IsNullOrEmpty(next);)
        {
            KubernetesList<TEntity> page;
            try
            {
                var rest = options with { Limit = PageSize, Continue = next, ResourceVersion = null };
                page = await ReadAsync(rest);
            }
            catch (KubernetesException exception) when (exception.IsGone)
            {
                // The continue token has expired. Fall back to an unpaged list, which cannot expire halfway.
                var whole = options with { Limit = null, Continue = null };
                return await ReadAsync(whole);
            }

            foreach (var item in page.Items)
                all.Items.Add(item);
            next = page.Metadata.ContinueProperty;
            all.Metadata = page.Metadata;
        }

        return all;
    }

    public static async Task<IList<TEntity>> ListAsync<TEntity>(
        this IKubernetesClient client,
        string? @namespace = null,
        string? labelSelector = null,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        var options = new ListOptions { Namespace = @namespace, LabelSelector = labelSelector };
        return (await client.ListAllAsync<TEntity>(options, cancellationToken)).Items;
    }

    public static Task<TEntity> CreateAsync<TEntity>(
        this IKubernetesClient client,
        TEntity entity,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        client.CreateAsync(entity, WriteOptions.Default, cancellationToken);

    /// <summary>Writes the difference between an object and its changed copy. Unlike a PUT, this keeps the fields
    /// that the model does not know. It fails with a conflict if the object has changed since it was read.</summary>
    public static Task<TEntity> PatchAsync<TEntity>(
        this IKubernetesClient client, TEntity read, TEntity changed, CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        client.PatchAsync(read, MergePatches.Between(read, changed), cancellationToken);

    /// <summary>Writes the difference in the status, if the object has not changed since it was read.</summary>
    public static Task<TEntity> PatchStatusAsync<TEntity>(
        this IKubernetesClient client, TEntity read, TEntity changed, CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        client.PatchAsync<TEntity>(
            read.Name(),
            read.Namespace(),
            MergePatches.Between(read, changed),
            new WriteOptions { Subresource = "status" },
            cancellationToken);

    public static Task<TEntity> PatchAsync<TEntity>(
        this IKubernetesClient client,
        TEntity entity,
        V1Patch patch,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        client.PatchAsync<TEntity>(
            entity.Name(), entity.Namespace(), patch, WriteOptions.Default, cancellationToken);

    /// <summary>Server-side apply. The entity must contain exactly the fields that <paramref name="fieldManager"/>
    /// owns; omitted fields are removed. Conflicting fields are taken over from other managers.</summary>
    public static Task<TEntity> ApplyAsync<TEntity>(
        this IKubernetesClient client,
        TEntity entity,
        string fieldManager,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        var options = new WriteOptions { FieldManager = fieldManager, Force = true };
        var fields = KubernetesJson.SerializeToNode(entity).AsObject();
        fields.Remove("status");
        fields["metadata"]?.AsObject().Remove("managedFields"); // the server refuses them here
        var patch = new V1Patch(fields, V1Patch.PatchType.ApplyPatch);
        return client.PatchAsync<TEntity>(entity.Name(), entity.Namespace(), patch, options, cancellationToken);
    }

    public static Task<bool> DeleteAsync<TEntity>(
        this IKubernetesClient client,
        string name,
        string? @namespace = null,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        client.DeleteAsync<TEntity>(name, @namespace, new V1DeleteOptions(), cancellationToken);

    /// <summary>Deletes the object only if its UID matches, so a newer object with the same name is not deleted.
    /// </summary>
    public static Task<bool> DeleteAsync<TEntity>(
        this IKubernetesClient client,
        TEntity entity,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        client.DeleteAsync(entity, propagationPolicy: null, cancellationToken);

    /// <summary>Deletes the object if its UID matches, with a propagation policy for its dependents: <c>Background</c>,
    /// <c>Foreground</c>, <c>Orphan</c>, or null for the kind's default.</summary>
    public static Task<bool> DeleteAsync<TEntity>(
        this IKubernetesClient client,
        TEntity entity,
        string? propagationPolicy,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        var options = new V1DeleteOptions
        {
            PropagationPolicy = propagationPolicy,
            Preconditions = new V1Preconditions { Uid = entity.Metadata.Uid },
        };
        return client.DeleteAsync<TEntity>(entity.Name(), entity.Namespace(), options, cancellationToken);
    }

    /// <summary>Reads, modifies and patches an object, retrying on conflict.</summary>
    /// <param name="change">Returns false if there is nothing to change.</param>
    /// <returns>The current object; null if it does not exist.</returns>
    /// <exception cref="KubernetesException">Five attempts conflicted, or the change was rejected.</exception>
    public static async Task<TEntity?> ModifyAsync<TEntity>(
        this IKubernetesClient client,
        string name,
        string? @namespace,
        Func<TEntity, bool> change,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        for (int attempt = 1; ; attempt++)
        {
            var entity = await client.GetAsync<TEntity>(name, @namespace, cancellationToken);
            if (entity is null)
                return null;
            var changed = KubernetesJson.Clone(entity);
            if (!change(changed))
                return entity;
            try
            {
                return await client.PatchAsync(entity, changed, cancellationToken);
            }
            catch (KubernetesException exception) when (exception.IsConflict && attempt < ModifyTriesMax)
            {
                await Task.Delay(ModifyPause * attempt, cancellationToken);
            }
            catch (KubernetesException exception) when (exception.Code == HttpStatusCode.NotFound)
            {
                return null;
            }
        }
    }
}
