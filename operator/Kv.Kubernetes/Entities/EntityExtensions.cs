using k8s.Models;

namespace Kv.Kubernetes.Entities;

public static class EntityExtensions
{
    /// <summary>Creates an owner reference with <paramref name="owner"/> as the controller.</summary>
    public static V1OwnerReference MakeOwnerReference(this k8s.IKubernetesObject<V1ObjectMeta> owner) => new()
    {
        ApiVersion = EntityKind.Of(owner.GetType()).ApiVersion,
        Kind = EntityKind.Of(owner.GetType()).Kind,
        Name = owner.Name(),
        Uid = owner.Uid(),
        Controller = true,
        BlockOwnerDeletion = true,
    };

    /// <summary>Creates a reference to an object, as an event needs it to name its subject.</summary>
    public static V1ObjectReference MakeObjectReference(this k8s.IKubernetesObject<V1ObjectMeta> entity) => new()
    {
        ApiVersion = EntityKind.Of(entity.GetType()).ApiVersion,
        Kind = EntityKind.Of(entity.GetType()).Kind,
        Name = entity.Metadata.Name,
        NamespaceProperty = entity.Metadata.NamespaceProperty,
        ResourceVersion = entity.Metadata.ResourceVersion,
        Uid = entity.Metadata.Uid,
    };

    /// <summary>Returns a quantity in whole units, rounded up as Kubernetes does. <c>ToInt64</c> would round
    /// down.</summary>
    public static long RoundUp(this ResourceQuantity quantity) => decimal.ToInt64(Math.Ceiling(quantity.ToDecimal()));
}
