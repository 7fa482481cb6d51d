using k8s.Models;

namespace Kv.Kubernetes.Entities;

/// <summary>Base class of custom resources.</summary>
public abstract class CustomKubernetesEntity : k8s.KubernetesObject, k8s.IKubernetesObject<V1ObjectMeta>
{
    protected CustomKubernetesEntity()
    {
        var kind = EntityKind.Of(GetType());
        (ApiVersion, Kind) = (kind.ApiVersion, kind.Kind);
    }

    public V1ObjectMeta Metadata { get; set; } = new();
}

/// <summary>A custom resource without status.</summary>
public abstract class CustomKubernetesEntity<TSpec> : CustomKubernetesEntity, ISpec<TSpec>
    where TSpec : new()
{
    public TSpec Spec { get; set; } = new();
}

/// <summary>A custom resource with a spec, written by people, and a status, written by the operator.</summary>
public abstract class CustomKubernetesEntity<TSpec, TStatus> : CustomKubernetesEntity<TSpec>, IStatus<TStatus>
    where TSpec : new()
    where TStatus : new()
{
    public TStatus Status { get; set; } = new();
}
