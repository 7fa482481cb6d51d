using k8s.Models;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.Json;

namespace Kv.Kubernetes.Reconciliation;

/// <summary>Reconciles one key by calling the handler that matches the object's state.
/// <code>
/// not in the cache              DeletedAsync, once, if the deletion was observed
/// being deleted                 its remaining finalizers, in registration order
/// otherwise                     ReconcileAsync, which adds the finalizers that it needs
/// </code></summary>
internal sealed class Reconciler<TEntity>(
    IKubernetesClient client,
    IIndexedCache<TEntity> cache,
    IEntityController<TEntity> controller,
    IReadOnlyList<(string Name, IEntityFinalizer<TEntity> Finalizer)> finalizers)
    where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
{
    private readonly Lock _lock = new();
    private readonly Dictionary<ObjectKey, TEntity> _ended = [];
    private bool _hasBegun;

    /// <summary>Starts to record deletions, because this process now reconciles. Returns all cached objects.</summary>
    public IReadOnlyList<TEntity> Begin()
    {
        lock (_lock)
            _hasBegun = true;
        return cache.List();
    }

    public TEntity? Find(ObjectKey key) => cache.Get(key);

    /// <summary>Saves a deleted object's last state for DeletedAsync. A replica that is not the leader saves nothing,
    /// because the entries would only accumulate there.</summary>
    public void Observe(EntityChange<TEntity> change)
    {
        lock (_lock)
        {
            if (!_hasBegun)
                return;
            if (change.Type == WatchEventType.Deleted)
                _ended[ObjectKey.Of(change.New)] = change.New;
            else
                _ended.Remove(ObjectKey.Of(change.New));
        }
    }

    /// <summary>Calls the handler that matches the state of the key's object. Returns null if there was nothing to
    /// do.</summary>
    public async Task<ReconciliationResult<TEntity>?> RunAsync(ObjectKey key, CancellationToken cancellationToken)
    {
        var cached = cache.Get(key);
        if (cached is null)
            return await EndAsync(key, cancellationToken);

        var entity = KubernetesJson.Clone(cached);
        if (entity.DeletionTimestamp() is not null)
            return await FinalizeAsync(entity, cancellationToken);
        return await controller.ReconcileAsync(entity, cancellationToken);
    }

    private async Task<ReconciliationResult<TEntity>?> EndAsync(ObjectKey key, CancellationToken cancellationToken)
    {
        TEntity? last;
        lock (_lock)
        {
            if (!_ended.Remove(key, out last))
                return null;
        }

        return await controller.DeletedAsync(KubernetesJson.Clone(last), cancellationToken);
    }

    private async Task<ReconciliationResult<TEntity>?> FinalizeAsync(
        TEntity entity, CancellationToken cancellationToken)
    {
        TEntity? current = entity;
        ReconciliationResult<TEntity>? result = null;
        foreach ((string name, var finalizer) in finalizers)
        {
            if (current is null || !current.HasFinalizer(name))
                continue;
            result = await finalizer.FinalizeAsync(current, cancellationToken);
            if (result.IsFailure || result.RequeueAfter is not null)
                return result;
            current = await Finalizers.DetachAsync(client, current, name, cancellationToken);
        }

        return result;
    }
}
