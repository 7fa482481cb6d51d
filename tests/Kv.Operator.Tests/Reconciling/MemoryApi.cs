using System.Net;
using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Tests.Planning;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>An in-memory API server with the features that the reconciler uses: resource versions, preconditions, the
/// status subresource, finalizers, apply (as a merge) and dry runs. Deleted pods and claims remain until the simulated
/// kubelet removes them.</summary>
public sealed class MemoryApi(CallFaultInjector faults, TimeProvider clock) : IKubernetesClient
{
    private readonly Dictionary<object, byte[]> _json = [with(ReferenceEqualityComparer.Instance)];
    private SortedDictionary<string, object> _objects = [with(StringComparer.Ordinal)];
    private List<(string Key, object? Object)> _journal = [];
    private long _version;
    private int _uid;

    /// <summary>All changes in order. A null object marks a deletion.</summary>
    public IReadOnlyList<(string Key, object? Object)> Journal => _journal;

    /// <summary>Returns a reason to reject the creation of an object, or null to allow it. It may add defaults.
    /// </summary>
    public Func<object, string?> Forbids { get; set; } = _ => null;

    /// <summary>Whether the namespace is terminating, so that no objects can be created.</summary>
    public bool IsEnding { get; set; }

    /// <summary>A kind whose CRD is not installed.</summary>
    public Type? Unknown { get; set; }

    /// <summary>A kind that the operator may not list.</summary>
    public Type? Unlistable { get; set; }

    /// <summary>A namespace in which the operator may get no object.</summary>
    public string? UnreadableNamespace { get; set; }

    /// <summary>Copies the stored objects for another operator.</summary>
    public MemoryApi Copy(CallFaultInjector itsFate, TimeProvider itsClock) => new(itsFate, itsClock)
    {
        _objects = new SortedDictionary<string, object>(_objects, StringComparer.Ordinal),
        _journal = [.. _journal],
        _version = _version,
        _uid = _uid,
    };

    /// <summary>All stored objects of a kind. Do not modify them.</summary>
    public IReadOnlyList<TEntity> All<TEntity>()
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> => [.. _objects.Values.OfType<TEntity>()];

    /// <summary>Changes an object as an external client.</summary>
    public void Change<TEntity>(string name, Action<TEntity> change)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        var stored = (TEntity)_objects[Key<TEntity>("default", name)];
        TEntity entity = CopyOf(stored);
        change(entity);
        if (!KubernetesJson.SerializeToUtf8Bytes(entity).AsSpan().SequenceEqual(JsonOf(stored)))
            Store(entity);
    }

    public void Add<TEntity>(TEntity entity)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        entity.EnsureMetadata().Uid ??= $"uid-{++_uid}";
        entity.Metadata.CreationTimestamp = clock.GetUtcNow().UtcDateTime;
        entity.Metadata.Generation = 1;
        Store(entity);
    }

    public void Remove<TEntity>(string name)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        string key = Key<TEntity>("default", name);
        if (_objects.Remove(key))
            _journal.Add((key, null));
    }

    /// <summary>Marks an object as deleted by an external client.</summary>
    public void MarkDeleted<TEntity>(string name)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        Change<TEntity>(name, entity => entity.Metadata.DeletionTimestamp ??= clock.GetUtcNow().UtcDateTime);

    public Task<TEntity?> GetAsync<TEntity>(string name, string? @namespace, CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        Answer(() => @namespace is not null && @namespace == UnreadableNamespace
            ? throw Refusal(HttpStatusCode.Forbidden, StatusReason.Forbidden, $"{name} is forbidden")
            : faults.Read(Call<TEntity>("get"), () => Find<TEntity>(@namespace, name)));

    public Task<KubernetesList<TEntity>> ListPageAsync<TEntity>(
        ListOptions options, CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        Answer(() => faults.Read(Call<TEntity>("list"), () =>
    {
        if (Unlistable == typeof(TEntity))
            throw Refusal(HttpStatusCode.Forbidden, StatusReason.Forbidden, $"cannot list {typeof(TEntity).Name}");
        var list = new KubernetesList<TEntity>([], metadata: new V1ListMeta());
        foreach (TEntity entity in All<TEntity>())
        {
            bool isChosen = options.LabelSelector is not { } selector || selector.Split(',').All(each =>
                entity.GetLabel(each.Split('=')[0]) == each.Split('=')[1]);
            if (isChosen)
                list.Items.Add(CopyOf(entity));
        }

        return list;
    }));

    public Task<TEntity> CreateAsync<TEntity>(TEntity entity, WriteOptions options, CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> => Answer(() =>
    {
        if (IsEnding)
            throw Ending();
        if (Mistakes.IsInvalid(entity))
            throw Refusal(HttpStatusCode.UnprocessableEntity, StatusReason.Invalid, "a request is above its limit");
        if (options.DryRun)
        {
            TEntity admitted = KubernetesJson.Clone(entity);
            return Forbids(admitted) is { } reason
                ? throw Refusal(HttpStatusCode.Forbidden, StatusReason.Forbidden, reason)
                : admitted;
        }

        return faults.Write(Call<TEntity>("create", after: entity), () =>
        {
            entity.Metadata.Name ??= $"{entity.Metadata.GenerateName}{_journal.Count}";
            if (Find<TEntity>(entity.Namespace(), entity.Name()) is not null)
                throw Refusal(HttpStatusCode.Conflict, StatusReason.AlreadyExists, $"{entity.Name()} already exists");
            if (Forbids(entity) is { } why)
                throw Refusal(HttpStatusCode.Forbidden, StatusReason.Forbidden, why);
            Add(entity);
            return entity;
        });
    });

    public Task<TEntity> PatchAsync<TEntity>(
        string name, string? @namespace, V1Patch patch, WriteOptions options, CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> => Answer(() =>
        patch.Type == V1Patch.PatchType.ApplyPatch
            ? Apply<TEntity>(name, @namespace, (JsonObject)patch.Content)
            : Patch<TEntity>(name, @namespace, (JsonObject)patch.Content, options));

    public Task<bool> DeleteAsync<TEntity>(
        string name, string? @namespace, V1DeleteOptions options, CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> => Answer(() =>
        faults.Write(Call("delete", Find<TEntity>(@namespace, name)), () =>
        {
            if (Find<TEntity>(@namespace, name) is not { } existing)
                return false;
            V1Preconditions? conditions = options.Preconditions;
            bool isAnother = (conditions?.Uid is { } uid && uid != existing.Uid()) ||
                (conditions?.ResourceVersion is { } version && version != existing.ResourceVersion());
            if (isAnother)
                throw Refusal(HttpStatusCode.Conflict, StatusReason.Conflict, "Precondition failed");
            if (existing is V1Pod or V1PersistentVolumeClaim || existing.Metadata.Finalizers is { Count: > 0 })
                MarkDeleted<TEntity>(name);
            else
                Remove<TEntity>(name);
            return true;
        }));

    public IAsyncEnumerable<(WatchEventType Type, TEntity Entity)> WatchAsync<TEntity>(
        WatchOptions options, CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> => throw new NotSupportedException();

    public void Dispose()
    {
    }

    private TEntity Apply<TEntity>(string name, string? @namespace, JsonObject fields)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        faults.Write(Call("apply", Find<TEntity>(@namespace, name)), () =>
        {
            if (typeof(TEntity) == Unknown)
            {
                throw Refusal(
                    HttpStatusCode.NotFound, StatusReason.NotFound, "the server could not find the requested resource");
            }

            TEntity? existing = Find<TEntity>(@namespace, name);
            JsonObject merged = existing is null ? [] : KubernetesJson.SerializeToNode(existing).AsObject();
            Merge(merged, fields);
            TEntity entity = Read<TEntity>(merged);
            if (existing is null)
                Add(entity);
            else
                Store(entity);
            return entity;
        });

    private TEntity Patch<TEntity>(string name, string? @namespace, JsonObject patch, WriteOptions options)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        if (_objects.GetValueOrDefault(Key<TEntity>(@namespace, name)) is not TEntity existing)
            throw Refusal(HttpStatusCode.NotFound, StatusReason.NotFound, $"{name} not found");
        JsonObject merged = JsonNode.Parse(JsonOf(existing))!.AsObject();
        Merge(merged, patch.Where(part => part.Key == "status" == (options.Subresource == "status")));
        TEntity changed = Read<TEntity>(merged);
        changed.Metadata.ResourceVersion = (string?)patch["metadata"]?["resourceVersion"]
            ?? throw new UnsafeActionException($"The patch of {name} has no resource version.");
        return faults.Write(Call($"update {options.Subresource}".TrimEnd(), existing, changed), () => Update(changed));
    }

    private TEntity Update<TEntity>(TEntity changed)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        if (_objects.GetValueOrDefault(Key<TEntity>(changed.Namespace(), changed.Name())) is not TEntity existing)
            throw Refusal(HttpStatusCode.NotFound, StatusReason.NotFound, $"{changed.Name()} not found");
        if (changed.ResourceVersion() != existing.ResourceVersion())
            throw Refusal(HttpStatusCode.Conflict, StatusReason.Conflict, "the object has been modified");

        bool isEnded = changed.DeletionTimestamp() is not null && changed.Metadata.Finalizers is not { Count: > 0 };
        if (isEnded && changed is not (V1Pod or V1PersistentVolumeClaim))
            Remove<TEntity>(changed.Name());
        else
            Store(changed);
        return changed;
    }

    private void Store<TEntity>(TEntity entity)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        string key = Key<TEntity>(entity.Namespace(), entity.Name());
        entity.Metadata.ResourceVersion = $"{++_version}";
        if (entity is V1KvCluster cluster && _objects.TryGetValue(key, out object? before))
        {
            var old = (V1KvCluster)before;
            bool isSame = KubernetesJson.Serialize(old.Spec) == KubernetesJson.Serialize(cluster.Spec);
            cluster.Metadata.Generation = old.Generation() + (isSame ? 0 : 1);
        }

        if (entity is V1KvRestore restore && _objects.GetValueOrDefault(key) is V1KvRestore earlier)
            restore.Metadata.Generation = earlier.Generation() + (earlier.Spec.Confirm == restore.Spec.Confirm ? 0 : 1);
        _objects[key] = KubernetesJson.Clone(entity);
        _journal.Add((key, _objects[key]));
    }

    private TEntity? Find<TEntity>(string? @namespace, string name)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        _objects.TryGetValue(Key<TEntity>(@namespace, name), out object? there)
            ? CopyOf((TEntity)there)
            : null;

    /// <summary>Stored objects never change and are read far more often than written.</summary>
    private byte[] JsonOf(object stored) => _json.TryGetValue(stored, out byte[]? json)
        ? json
        : _json[stored] = KubernetesJson.SerializeToUtf8Bytes(stored);

    internal TEntity CopyOf<TEntity>(TEntity stored)
        where TEntity : class => KubernetesJson.Deserialize<TEntity>(JsonOf(stored));

    private static TEntity Read<TEntity>(JsonObject json) => KubernetesJson.Deserialize<TEntity>(json.ToJsonString());

    private static string Prefix<TEntity>() => typeof(TEntity).Name + "/";

    private static string Key<TEntity>(string? @namespace, string name) => $"{Prefix<TEntity>()}{@namespace}/{name}";

    private static void Merge(JsonObject into, IEnumerable<KeyValuePair<string, JsonNode?>> from)
    {
        foreach ((string key, JsonNode? value) in from)
        {
            if (value is JsonObject deeper && into[key] is JsonObject there)
                Merge(there, deeper);
            else if (value is null)
                into.Remove(key);
            else
                into[key] = value.DeepClone();
        }
    }

    private static KubernetesException Refusal(HttpStatusCode code, string reason, string message) =>
        new(new V1Status { Code = (int)code, Reason = reason, Message = message }, "memory");

    private static KubernetesException Ending()
    {
        KubernetesException refusal =
            Refusal(HttpStatusCode.Forbidden, StatusReason.Forbidden, "it is being terminated");
        refusal.Status.Details = new V1StatusDetails
        {
            Causes = [new V1StatusCause { Reason = StatusReason.NamespaceTerminating }],
        };
        return refusal;
    }

    private static Call Call<TEntity>(string verb, TEntity? before = null, TEntity? after = null)
        where TEntity : class => new($"{verb} {typeof(TEntity).Name}", before, after);

    private static Task<T> Answer<T>(Func<T> answer)
    {
        try
        {
            return Task.FromResult(answer());
        }
        catch (Exception exception) when (exception is not UnsafeActionException)
        {
            return Task.FromException<T>(exception);
        }
    }
}
