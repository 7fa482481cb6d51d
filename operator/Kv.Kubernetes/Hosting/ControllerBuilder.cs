using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.Reconciliation;

namespace Kv.Kubernetes.Hosting;

/// <summary>Configures a controller's finalizers and the additional objects that it watches.</summary>
public sealed class ControllerBuilder<TEntity>
    where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
{
    private readonly OperatorRuntime _runtime;
    private readonly List<Action<Controller<TEntity>, Informer<TEntity>>> _watches = [];
    private readonly List<(string Name, IEntityFinalizer<TEntity> Finalizer)> _finalizers = [];

    internal ControllerBuilder(OperatorRuntime runtime) => _runtime = runtime;

    internal Func<EntityChange<TEntity>, bool> Matters { get; private set; } = ChangeFilters.ByIntent;

    internal Func<TEntity, bool> NeedsAttention { get; private set; } = _ => false;

    internal IReadOnlyList<(string Name, IEntityFinalizer<TEntity> Finalizer)> Finalizers => _finalizers;

    /// <summary>Selects which changes to the controller's own objects trigger a reconcile.</summary>
    public ControllerBuilder<TEntity> Filter(Func<EntityChange<TEntity>, bool> matters)
    {
        Matters = matters;
        return this;
    }

    /// <summary>Selects the objects whose reconciles are always urgent. They never wait behind the routine reconciles
    /// of healthy objects, not even when the operator starts.</summary>
    public ControllerBuilder<TEntity> Prefer(Func<TEntity, bool> needsAttention)
    {
        NeedsAttention = needsAttention;
        return this;
    }

    /// <summary>Registers a finalizer, which blocks an object's deletion until it has completed.</summary>
    public ControllerBuilder<TEntity> AddFinalizer(string name, IEntityFinalizer<TEntity> finalizer)
    {
        _finalizers.Add((name, finalizer));
        return this;
    }

    /// <summary>Reconciles the controlling owner whenever a child of this kind changes. If the owner changes, both the
    /// old and the new owner are reconciled.</summary>
    public ControllerBuilder<TEntity> Owns<TChild>(InformerOptions options)
        where TChild : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        _watches.Add((controller, owners) => Follow<TChild>(controller, options, child => OwnersOf(child, owners)));
        return this;
    }

    /// <summary>When an object of this kind changes, reconciles the keys that <paramref name="map"/> returns for its
    /// old and new state.</summary>
    public ControllerBuilder<TEntity> Watches<TOther>(
        InformerOptions options,
        Func<TOther, IEnumerable<ObjectKey>> map,
        Func<EntityChange<TOther>, bool>? filter = null)
        where TOther : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        _watches.Add((controller, _) => Follow(controller, options, map, filter));
        return this;
    }

    internal void Connect(Controller<TEntity> controller, Informer<TEntity> informer)
    {
        foreach (var watch in _watches)
            watch(controller, informer);
    }

    private void Follow<TOther>(
        Controller<TEntity> controller,
        InformerOptions options,
        Func<TOther, IEnumerable<ObjectKey>> map,
        Func<EntityChange<TOther>, bool>? filter = null)
        where TOther : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        _runtime.GetInformer<TOther>(options).OnChange(change =>
        {
            if (filter is not null && !filter(change))
                return;
            if (change.Old is not null && !ReferenceEquals(change.Old, change.New))
            {
                foreach (var key in map(change.Old))
                    controller.OnChange(key, change);
            }

            foreach (var key in map(change.New))
                controller.OnChange(key, change);
        });

    private static IEnumerable<ObjectKey> OwnersOf<TChild>(TChild child, Informer<TEntity> owners)
        where TChild : k8s.IKubernetesObject<V1ObjectMeta>
    {
        var kind = EntityKind.Of<TEntity>();
        if (child.GetController() is not { } owner || owner.Kind != kind.Kind || GroupOf(owner) != kind.Group)
            return [];

        // Ignore children of an earlier owner with the same name; the garbage collector deletes them.
        var key = new ObjectKey(child.Namespace(), owner.Name);
        return owners.Get(key) is { } known && known.Uid() != owner.Uid ? [] : [key];
    }

    // Owners are matched by group, because all API versions of a group refer to the same object.
    private static string GroupOf(V1OwnerReference owner)
    {
        int slash = owner.ApiVersion.IndexOf('/', StringComparison.Ordinal);
        return slash < 0 ? "" : owner.ApiVersion[..slash];
    }
}
