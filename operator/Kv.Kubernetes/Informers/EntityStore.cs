using k8s.Models;

namespace Kv.Kubernetes.Informers;

/// <summary>Stores cached objects by their keys and by additional indexes. Any thread may read the store.</summary>
internal sealed class EntityStore<TEntity>
    where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
{
    private readonly Lock _lock = new();
    private readonly Dictionary<ObjectKey, TEntity> _entities = [];
    private readonly Dictionary<string, Index> _indexes = [];

    public int Count
    {
        get
        {
            lock (_lock)
                return _entities.Count;
        }
    }

    public void AddIndex(string name, Func<TEntity, IEnumerable<string>> keysOf)
    {
        lock (_lock)
        {
            var index = new Index(keysOf, []);
            _indexes.Add(name, index);
            foreach ((var key, var entity) in _entities)
                index.Add(key, entity);
        }
    }

    public TEntity? Get(ObjectKey key)
    {
        lock (_lock)
            return _entities.GetValueOrDefault(key);
    }

    public IReadOnlyList<TEntity> List()
    {
        lock (_lock)
            return [.. _entities.Values];
    }

    /// <summary>Returns the objects of one namespace, or all objects if the namespace is null.</summary>
    public IReadOnlyList<TEntity> ListOf(string? @namespace)
    {
        lock (_lock)
            return [.. _entities.Values.Where(each => @namespace is null || each.Namespace() == @namespace)];
    }

    public IReadOnlyList<TEntity> ByIndex(string name, string key)
    {
        lock (_lock)
        {
            return _indexes[name].Entries.TryGetValue(key, out var keys)
                ? [.. keys.Select(each => _entities[each])]
                : [];
        }
    }

    /// <summary>Adds or replaces an object. Returns the object that was replaced, or null if the key is new.</summary>
    public TEntity? Put(TEntity entity)
    {
        var key = ObjectKey.Of(entity);
        lock (_lock)
        {
            _entities.TryGetValue(key, out var old);
            _entities[key] = entity;
            foreach (var index in _indexes.Values)
            {
                if (old is not null)
                    index.Remove(key, old);
                index.Add(key, entity);
            }

            return old;
        }
    }

    /// <summary>Removes an object. Returns the removed object, or null if the key was not stored.</summary>
    public TEntity? Remove(ObjectKey key)
    {
        lock (_lock)
        {
            if (!_entities.Remove(key, out var old))
                return null;
            foreach (var index in _indexes.Values)
                index.Remove(key, old);
            return old;
        }
    }

    private sealed record Index(
        Func<TEntity, IEnumerable<string>> KeysOf,
        Dictionary<string, HashSet<ObjectKey>> Entries)
    {
        public void Add(ObjectKey key, TEntity entity)
        {
            foreach (string each in KeysOf(entity))
            {
                if (!Entries.TryGetValue(each, out var keys))
                    Entries[each] = keys = [];
                keys.Add(key);
            }
        }

        public void Remove(ObjectKey key, TEntity entity)
        {
            foreach (string each in KeysOf(entity))
            {
                if (Entries.TryGetValue(each, out var keys) && keys.Remove(key) && keys.Count == 0)
                    Entries.Remove(each);
            }
        }
    }
}
