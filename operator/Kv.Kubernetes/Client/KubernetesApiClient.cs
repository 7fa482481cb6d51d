using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Kubernetes.Metrics;

namespace Kv.Kubernetes.Client;

/// <inheritdoc cref="IKubernetesClient"/>
public sealed class KubernetesApiClient : IKubernetesClient
{
    private const string PartialObject = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";
    private const string PartialList = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";

    /// <summary>The default idle timeout of a watch. API servers end watches within an hour.</summary>
    private static readonly TimeSpan IdleMax = TimeSpan.FromMinutes(65);

    private readonly ApiTransport _transport;
    private readonly TimeProvider _time;

    public KubernetesApiClient(
        KubernetesClientConfiguration config,
        RuntimeMetrics metrics,
        TimeProvider? time = null,
        Jitter? jitter = null)
    {
        _time = time ?? TimeProvider.System;
        _transport = new ApiTransport(config, metrics.RestClient, _time, jitter ?? new Jitter(new Random()));
    }

    public async Task<TEntity?> GetAsync<TEntity>(
        string name,
        string? @namespace = null,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        string path = ApiPath.OfObject(EntityKind.Of<TEntity>(), @namespace, name);
        if (RoutineWork.Secrets?.Find(path, _time.GetUtcNow()) is TEntity known)
            return known;
        try
        {
            var request = new ApiRequest(HttpMethod.Get, path) { Verb = "get" };
            TEntity entity = await _transport.SendAsync<TEntity>(request, cancellationToken);
            if (entity is V1Secret secret)
                RoutineWork.Secrets?.Keep(path, secret, _time.GetUtcNow());
            return entity;
        }
        catch (KubernetesException exception) when (exception.IsNotFound)
        {
            return null;
        }
    }

    public async Task<KubernetesList<TEntity>> ListPageAsync<TEntity>(
        ListOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        string path = ApiPath.OfList(EntityKind.Of<TEntity>(), options.Namespace);
        var request = new ApiRequest(HttpMethod.Get, path)
        {
            Verb = "list",
            Accept = options.MetadataOnly ? PartialList : ApiRequest.Json,
        };
        request.With("labelSelector", options.LabelSelector)
            .With("fieldSelector", options.FieldSelector)
            .With("limit", options.Limit?.ToString(CultureInfo.InvariantCulture))
            .With("continue", options.Continue)
            .With("resourceVersion", options.ResourceVersion);
        if (options.OnUnreadable is null)
            return (await _transport.SendAsync<Page<TEntity>>(request, cancellationToken)).ToList(item => item);

        var page = await _transport.SendAsync<Page<ReadableItem<TEntity>>>(request, cancellationToken);
        foreach (var unreadable in (page.Items ?? []).Select(item => item.Failure).OfType<UnreadableObject>())
            options.OnUnreadable(unreadable);
        return page.ToList(item => item.Entity);
    }

    public async IAsyncEnumerable<(WatchEventType Type, TEntity Entity)> WatchAsync<TEntity>(
        WatchOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        string path = ApiPath.OfList(EntityKind.Of<TEntity>(), options.Namespace);
        var request = new ApiRequest(HttpMethod.Get, path)
        {
            Verb = "watch",
            IsStream = true,
            Accept = options.MetadataOnly ? PartialObject : ApiRequest.Json,
        };
        double? seconds = options.Timeout?.TotalSeconds;
        request.With("watch", "true")
            .With("resourceVersion", options.ResourceVersion)
            .With("allowWatchBookmarks", options.AllowBookmarks ? "true" : null)
            .With("timeoutSeconds", seconds?.ToString("0", CultureInfo.InvariantCulture))
            .With("labelSelector", options.LabelSelector)
            .With("fieldSelector", options.FieldSelector);

        using var response = await _transport.OpenAsync(request, cancellationToken);
        await using var stream = await response.Content.ReadAsStreamAsync(cancellationToken);
        var idle = new IdleTimeout(options.IdleMax ?? IdleMax, _time);
        var frames = WatchFrames.ReadAsync<TEntity>(
            stream, request.ToString(), idle, options.OnUnreadable, cancellationToken);
        await foreach (var happened in frames)
            yield return happened;
    }

    public Task<TEntity> CreateAsync<TEntity>(
        TEntity entity,
        WriteOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        string path = ApiPath.OfList(EntityKind.Of<TEntity>(), entity.Namespace());
        var request = new ApiRequest(HttpMethod.Post, path)
        {
            Verb = "create",
            Body = KubernetesJson.SerializeToUtf8Bytes(entity),
        };
        return _transport.SendAsync<TEntity>(With(request, options), cancellationToken);
    }

    public async Task<TEntity> PatchAsync<TEntity>(
        string name,
        string? @namespace,
        V1Patch patch,
        WriteOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        string path = ApiPath.OfObject(EntityKind.Of<TEntity>(), @namespace, name, options.Subresource);
        bool isApply = patch.Type == V1Patch.PatchType.ApplyPatch;
        if (isApply && string.IsNullOrEmpty(options.FieldManager))
            throw new ArgumentException("Server-side apply needs a field manager.", nameof(options));

        var request = new ApiRequest(HttpMethod.Patch, path)
        {
            Verb = isApply ? "apply" : "patch",
            Body = KubernetesJson.SerializeToUtf8Bytes(patch.Content),
            ContentType = patch.Type switch
            {
                V1Patch.PatchType.JsonPatch => "application/json-patch+json",
                V1Patch.PatchType.MergePatch => "application/merge-patch+json",
                V1Patch.PatchType.StrategicMergePatch => "application/strategic-merge-patch+json",
                _ => "application/apply-patch+yaml", // JSON is YAML
            },
        };
        request.With("force", isApply && options.Force ? "true" : null);
        return await _transport.SendAsync<TEntity>(With(request, options), cancellationToken);
    }

    public async Task<bool> DeleteAsync<TEntity>(
        string name,
        string? @namespace,
        V1DeleteOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        string path = ApiPath.OfObject(EntityKind.Of<TEntity>(), @namespace, name);
        var request = new ApiRequest(HttpMethod.Delete, path)
        {
            Verb = "delete",
            Body = KubernetesJson.SerializeToUtf8Bytes(options),
        };
        try
        {
            // The response is read as plain JSON, because it is the object if the deletion is pending, and a Status
            // otherwise.
            await _transport.SendAsync<JsonObject>(request, cancellationToken);
            return true;
        }
        catch (KubernetesException exception) when (exception.IsNotFound)
        {
            return false;
        }
    }

    public void Dispose() => _transport.Dispose();

    private static ApiRequest With(ApiRequest request, WriteOptions options) => request
        .With("fieldManager", options.FieldManager)
        .With("dryRun", options.DryRun ? "All" : null);

    /// <summary>One page of a list response. Items is nullable because some servers send null for an empty
    /// list.</summary>
    private sealed record Page<TItem>(V1ListMeta? Metadata, IList<TItem>? Items)
    {
        public KubernetesList<TEntity> ToList<TEntity>(Func<TItem, TEntity?> read)
            where TEntity : class, k8s.IKubernetesObject =>
            new([.. (Items ?? []).Select(read).OfType<TEntity>()], metadata: Metadata ?? new V1ListMeta());
    }
}
