using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Resources.ToolPods;

/// <summary>The long-lived pod that a feature asks <see cref="ToolPodKeeper"/> for.</summary>
/// <param name="Pod">It has a generateName, and may have a name that is used while it is free.</param>
/// <param name="ResourcesField">The field of the spec that sets its memory limit.</param>
internal sealed record WantedPod(V1Pod Pod, string ResourcesField)
{
    /// <summary>Finds why a new pod could not work, such as a missing Secret. It runs only if one is needed.</summary>
    public required Func<Task<Assessment?>> FindProblemAsync { get; init; }

    /// <summary>In order of preference. The pod gets the first that the namespace admits.</summary>
    public IReadOnlyList<V1ResourceRequirements?> Resources { get; init; } = [Pod.Spec.Containers[0].Resources];

    /// <summary>Whether a pod must be replaced although it has this template.</summary>
    public Func<V1Pod, bool> IsUnfit { get; init; } = _ => false;

    /// <summary>Whether an earlier pod may go on while this one starts.</summary>
    public Func<V1Pod, bool> MayRunBeside { get; init; } = _ => true;

    /// <summary>The claim with the tool's own data, if any. The pod starts only after the earlier ones on it are gone.
    /// </summary>
    public string? OwnClaim { get; init; }

    public string Container => Pod.Spec.Containers[0].Name;

    public bool IsMetBy(V1Pod pod) =>
        pod.GetAnnotation(Names.TemplateHash) == Pod.GetAnnotation(Names.TemplateHash) && !IsUnfit(pod);

    /// <summary>Most volumes can be attached to only one node.</summary>
    public bool SharesClaimWith(V1Pod pod) => ClaimsOf(Pod).Intersect(ClaimsOf(pod)).Any();

    public bool MustWaitFor(V1Pod pod) => OwnClaim is not null && ClaimsOf(pod).Contains(OwnClaim);

    private static IEnumerable<string> ClaimsOf(V1Pod pod) =>
        (pod.Spec.Volumes ?? []).Select(volume => volume.PersistentVolumeClaim?.ClaimName).OfType<string>();
}
