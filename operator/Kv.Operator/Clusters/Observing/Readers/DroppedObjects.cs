using k8s.Models;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Finds out whether a pod cannot start because it needs an object or an image that only its outdated settings
/// name. Deployment tools delete a Secret or a ConfigMap as soon as the spec stops naming it, and registries delete old
/// images. The operator may not read ConfigMaps or registries, so it relies on the kubelet's errors.</summary>
internal static class DroppedObjects
{
    /// <summary>Notes whether a pod with outdated settings cannot start because a Secret, ConfigMap, claim or image is
    /// missing that the present spec no longer needs. The operator then gives that member the present settings at once,
    /// instead of waiting for the old pod.</summary>
    public static ObservedPod Explain(ObservedPod observed, V1Pod pod, ClusterLayout layout, DesiredCluster desired)
    {
        // Template is a hash of the settings from which a pod is built.
        bool isOutdated = desired.Problem is null && observed.Template != desired.Template;
        if (!isOutdated || observed.ReadySince is not null || observed.ProblemText.Length == 0)
            return observed;

        V1Pod wanted = MemberPod.Build(layout, observed.Member, PodStart.Resume, "", isServing: false);
        IEnumerable<string> dropped = MentionsOf(pod.Spec).Except(MentionsOf(wanted.Spec));
        bool lacksObject = dropped.Any(text => observed.ProblemText.Contains(text, StringComparison.Ordinal));
        bool lacksImage = UnpulledImageOf(pod) is { } image && ContainersOf(wanted.Spec).All(own => own.Image != image);
        return observed with { AwaitsDroppedObject = lacksObject || lacksImage };
    }

    /// <summary>Returns, for each Secret, ConfigMap and claim that a pod needs, the phrase by which Kubernetes
    /// reports that the object is missing.</summary>
    private static IEnumerable<string> MentionsOf(V1PodSpec pod)
    {
        IEnumerable<string?> objects =
            (pod.Volumes ?? []).SelectMany(NamesIn).Concat(ContainersOf(pod).SelectMany(NamesIn));
        return objects.OfType<string>().Select(name => $"\"{name}\" not found");
    }

    private static V1Container[] ContainersOf(V1PodSpec pod) => [.. pod.Containers, .. pod.InitContainers ?? []];

    /// <summary>Returns an image that the pod cannot pull, and prefers the member's, because the wanted pod lacks every
    /// injected sidecar. The name comes from the spec, because a status may add the default registry to it.</summary>
    private static string? UnpulledImageOf(V1Pod pod) => ContainersOf(pod.Spec)
        .IntersectBy(PullError.ContainersOf(pod).Select(status => status.Name), container => container.Name)
        .MinBy(container => container.Name != MemberPod.Container)?.Image;

    private static IEnumerable<string?> NamesIn(V1Volume volume) =>
    [
        volume.Secret?.SecretName, volume.ConfigMap?.Name, volume.PersistentVolumeClaim?.ClaimName,
        .. (volume.Projected?.Sources ?? []).Select(source => source.Secret?.Name ?? source.ConfigMap?.Name),
    ];

    /// <summary>Returns the names of the Secrets and ConfigMaps from which a container's variables come, with null for
    /// each variable that comes from neither.</summary>
    private static IEnumerable<string?> NamesIn(V1Container container) =>
    [
        .. (container.Env ?? [])
            .Select(variable => variable.ValueFrom?.SecretKeyRef?.Name ?? variable.ValueFrom?.ConfigMapKeyRef?.Name),
        .. (container.EnvFrom ?? []).Select(source => source.SecretRef?.Name ?? source.ConfigMapRef?.Name),
    ];
}
