using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using k8s.Models;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Metrics;
using Microsoft.Extensions.Logging;

namespace Kv.Kubernetes.Informers;

/// <summary>Caches the objects of one kind and notifies listeners of changes. It lists, then watches from the list's
/// resource version:
/// <code>
///            ┌──────────── the watch is too old (410) ───────────┐
///            ▼                                                   │
///          list ── resource version ──► watch ── events and bookmarks advance the version
///            ▲                            ▲ │
///            │ before the first list      └─┴─ closed, broken or idle: resume from the last version
/// </code>
/// Each list is compared with the cache, so changes and deletions that the watch missed are also reported.
/// Resource versions are compared for equality only.</summary>
public sealed class Informer<TEntity> : IIndexedCache<TEntity>
    where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
{
    private readonly IKubernetesClient _client;
    private readonly InformerOptions _options;
    private readonly RuntimeMetrics _metrics;
    private readonly ILogger _logger;
    private readonly TimeProvider _time;
    private readonly Jitter _jitter;
    private readonly EntityStore<TEntity> _store = new();
    private readonly List<Action<EntityChange<TEntity>>> _listeners = [];
    private readonly Lock _notifyLock = new();
    private readonly TaskCompletionSource _synced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentDictionary<string, long> _contactAt = new(); // by namespace; "" for all
    private int _unsynced;

    public Informer(
        IKubernetesClient client,
        InformerOptions options,
        RuntimeMetrics metrics,
        ILogger logger,
        TimeProvider? time = null,
        Jitter? jitter = null)
    {
        (_client, _options, _metrics, _logger) = (client, options, metrics, logger);
        _time = time ?? TimeProvider.System;
        _jitter = jitter ?? new Jitter(new Random());
        foreach (string? each in Namespaces)
            OnContact(each);
        _unsynced = Math.Max(1, options.Namespaces.Count);
        var kind = EntityKind.Of<TEntity>();
        string name = kind.Group.Length == 0 ? kind.Plural : $"{kind.Plural}.{kind.Group}";
        Name = options.LabelSelector is null ? name : $"{name}[{options.LabelSelector}]";
        metrics.Informers.Track(Name, () => (_store.Count, SinceContact));
    }

    /// <summary>The informer's name in logs and metrics, which consists of the kind and any selector.</summary>
    public string Name { get; }

    /// <summary>Removes the parts of each object that no reader of the cache needs, to save memory. Set it before the
    /// informer runs. Listeners get the last state of a deleted object whole, unless the watch missed the deletion.
    /// </summary>
    public Action<TEntity> Shrink { get; set; } = _ => { };

    public Task Synced => _synced.Task;

    /// <summary>The time since the server last answered a list or sent data on a watch. With several namespaces, this
    /// is the longest such time. Watch renewals and bookmarks occur every few minutes, so a much longer time means that
    /// the informer is stuck.</summary>
    public TimeSpan SinceContact => _time.GetElapsedTime(_contactAt.Values.Min());

    /// <summary>The namespaces to watch, each with its own list and watch. A null item stands for all
    /// namespaces.</summary>
    private IReadOnlyList<string?> Namespaces =>
        _options.Namespaces.Count == 0 ? [null] : [.. _options.Namespaces];

    public int Count => _store.Count;

    public TEntity? Get(ObjectKey key) => _store.Get(key);

    public IReadOnlyList<TEntity> List() => _store.List();

    public IReadOnlyList<TEntity> ByIndex(string index, string key) => _store.ByIndex(index, key);

    /// <summary>Indexes each object under all keys that <paramref name="keysOf"/> returns for it.</summary>
    public void AddIndex(string name, Func<TEntity, IEnumerable<string>> keysOf) => _store.AddIndex(name, keysOf);

    /// <summary>Registers a listener for future changes. It is called for one change at a time, after the cache is
    /// updated, and must not block.</summary>
    public void OnChange(Action<EntityChange<TEntity>> listener)
    {
        lock (_notifyLock)
            _listeners.Add(listener);
    }

    /// <summary>Lists and watches until stopped.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var tasks = Namespaces.Select(each => FollowAsync(each, cancellationToken)).ToList();
        if (_options.ResyncEvery is { } period)
            tasks.Add(ResyncAsync(period, cancellationToken));
        await Task.WhenAll(tasks);
    }

    private async Task FollowAsync(string? @namespace, CancellationToken cancellationToken)
    {
        var reflector = new Reflector<TEntity>(_client, _options, @namespace, _time, _jitter);
        var pause = new ReconnectBackoff(_time, _jitter);
        bool isSynced = false;
        void MarkSynced()
        {
            if (!isSynced && Interlocked.Decrement(ref _unsynced) == 0)
                _synced.TrySetResult();
            isSynced = true;
        }

        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                if (reflector.NeedsList)
                {
                    _metrics.Informers.CountList(Name);
                    await ListAsync(reflector, @namespace, cancellationToken);
                    MarkSynced();
                }

                if (!await WatchAsync(reflector, @namespace, cancellationToken))
                    await RestAsync(pause, "the watch closed immediately", cancellationToken);
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
            catch (KubernetesException exception) when (exception.IsGone)
            {
                Log.WatchExpired(_logger, Name);
                if (reflector.Forget() == ForgetOutcome.Again)
                    await RestAsync(pause, exception.Message, cancellationToken);
            }
            catch (Exception exception) when (RequestFailures.Include(exception))
            {
                await RestAsync(pause, exception.Message, cancellationToken);
            }
        }
    }

    private async Task<bool> WatchAsync(
        Reflector<TEntity> reflector, string? @namespace, CancellationToken cancellationToken)
    {
        _metrics.Informers.CountWatch(Name);
        bool wasWorthwhile = await reflector.WatchAsync(
            (type, entity) =>
            {
                OnContact(@namespace);
                Apply(type, entity);
            },
            unreadable =>
            {
                OnContact(@namespace);
                Skip(unreadable);
            },
            cancellationToken);
        OnContact(@namespace); // a clean end of the watch shows that the server is reachable
        return wasWorthwhile;
    }

    private async Task ListAsync(Reflector<TEntity> reflector, string? @namespace, CancellationToken cancellationToken)
    {
        var unreadable = new HashSet<ObjectKey>();
        var list = await reflector.ListAsync(
            Prepare,
            each =>
            {
                unreadable.Add(each.Key);
                Skip(each);
            },
            cancellationToken);
        Replace(@namespace, list, unreadable);
    }

    private void OnContact(string? @namespace) => _contactAt[@namespace ?? ""] = _time.GetTimestamp();

    private async Task RestAsync(ReconnectBackoff pause, string cause, CancellationToken cancellationToken)
    {
        var time = pause.Next();
        Log.InformerFailed(_logger, Name, time, cause);
        await Task.Delay(time, _time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ResyncAsync(TimeSpan period, CancellationToken cancellationToken)
    {
        try
        {
            while (true)
            {
                await Task.Delay(_jitter.Around(period, part: 0.1), _time, cancellationToken);
                foreach (var entity in _store.List())
                {
                    NotifyListeners(
                        new EntityChange<TEntity>(WatchEventType.Modified, entity, entity) { IsResync = true });
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The informer was stopped, which is not an error.
        }
    }

    /// <summary>Replaces the cached objects of a namespace with a fresh list, and notifies the listeners of each
    /// difference.</summary>
    /// <param name="unreadable">The objects that exist but could not be deserialized. They do not count as
    /// deleted.</param>
    private void Replace(string? @namespace, KubernetesList<TEntity> list, HashSet<ObjectKey> unreadable)
    {
        OnContact(@namespace);
        Log.Listed(_logger, Name, list.Items.Count, list.Metadata.ResourceVersion);
        lock (_notifyLock)
        {
            var gone = _store.ListOf(@namespace).ToDictionary(ObjectKey.Of);
            foreach (var entity in list.Items)
            {
                gone.Remove(ObjectKey.Of(entity));
                Put(entity);
            }

            foreach (var entity in gone.Values.Where(each => !unreadable.Contains(ObjectKey.Of(each))))
                Delete(entity, isTombstone: true);
        }
    }

    /// <summary>An unreadable object keeps its last cached state until it becomes readable or is deleted.</summary>
    private void Skip(UnreadableObject unreadable)
    {
        Log.Unreadable(_logger, Name, unreadable.Key, unreadable.Why);
        lock (_notifyLock)
        {
            if (unreadable.Type == WatchEventType.Deleted && _store.Get(unreadable.Key) is { } known)
                Delete(known, isTombstone: true);
        }
    }

    private void Apply(WatchEventType type, TEntity entity)
    {
        lock (_notifyLock)
        {
            if (type == WatchEventType.Deleted)
                Delete(entity, isTombstone: false);
            else if (type != WatchEventType.Bookmark)
                Put(Prepare(entity));
        }
    }

    private TEntity Prepare(TEntity entity)
    {
        // The managed fields are dropped, because they are large and no reader of the cache uses them.
        entity.Metadata.ManagedFields = null;
        Shrink(entity);
        return entity;
    }

    private void Put(TEntity entity)
    {
        var known = _store.Get(ObjectKey.Of(entity));
        if (known is not null && known.Uid() != entity.Uid())
        {
            Delete(known, isTombstone: true);
            known = null;
        }

        if (known is not null && known.ResourceVersion() == entity.ResourceVersion())
            return;
        _store.Put(entity);
        var type = known is null ? WatchEventType.Added : WatchEventType.Modified;
        NotifyListeners(new EntityChange<TEntity>(type, known, entity));
    }

    private void Delete(TEntity entity, bool isTombstone)
    {
        entity.Metadata.ManagedFields = null;
        if (_store.Remove(ObjectKey.Of(entity)) is { } known)
        {
            NotifyListeners(
                new EntityChange<TEntity>(WatchEventType.Deleted, known, entity) { IsTombstone = isTombstone });
        }
    }

    [SuppressMessage("Design", "CA1031", Justification = "The top of a call: a bad listener must not blind the rest.")]
    private void NotifyListeners(EntityChange<TEntity> change)
    {
        lock (_notifyLock)
        {
            foreach (var listener in _listeners)
            {
                try
                {
                    listener(change);
                }
                catch (Exception exception)
                {
                    Log.ListenerFailed(_logger, exception, Name);
                }
            }
        }
    }
}
