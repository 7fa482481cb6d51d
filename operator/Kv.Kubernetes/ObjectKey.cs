using k8s.Models;

namespace Kv.Kubernetes;

/// <summary>Identifies an object in queues and caches. The namespace is null for cluster-scoped objects.</summary>
public readonly record struct ObjectKey(string? Namespace, string Name)
{
    public static ObjectKey Of(IMetadata<V1ObjectMeta> entity) => new(entity.Namespace(), entity.Name());

    public override string ToString() => Namespace is null ? Name : $"{Namespace}/{Name}";
}
