using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Resources.ToolPods;

/// <summary>Describes the long-running helper pod, such as the archiver or the standby, that
/// <see cref="ToolPodKeeper"/> should keep running.</summary>
/// <param name="Pod">The pod to create. The pod has a generateName, and may also have a name, which is used unless
/// another pod has taken that name.</param>
/// <param name="ResourcesField">The field of the KvCluster's spec that sets the pod's memory limit, for use in
/// messages.</param>
internal sealed record WantedPod(V1Pod Pod, string ResourcesField)
{
    /// <summary>Looks for a problem that would keep a new pod from working, such as a missing Secret, and returns null
    /// if there is none. The function is called only when a new pod is needed.</summary>
    public required Func<Task<Assessment?>> FindProblemAsync { get; init; }

    /// <summary>The choices for the pod's resource requests and limits, in order of preference. The pod gets the first
    /// choice that the namespace admits.</summary>
    public IReadOnlyList<V1ResourceRequirements?> Resources { get; init; } = [Pod.Spec.Containers[0].Resources];

    /// <summary>Tells whether an existing pod must be replaced even though the hash of its settings matches that of the
    /// wanted pod.</summary>
    public Func<V1Pod, bool> IsUnfit { get; init; } = _ => false;

    /// <summary>Tells whether a given pod with earlier settings may keep running while the wanted pod starts.</summary>
    public Func<V1Pod, bool> MayRunBeside { get; init; } = _ => true;

    /// <summary>The name of the claim that holds the helper's own data, or null if there is none. The wanted pod is
    /// created only after all earlier pods that mount this claim are gone.</summary>
    public string? OwnClaim { get; init; }

    public string Container => Pod.Spec.Containers[0].Name;

    public bool IsMetBy(V1Pod pod) =>
        pod.GetAnnotation(Names.TemplateHash) == Pod.GetAnnotation(Names.TemplateHash) && !IsUnfit(pod);

    /// <summary>Whether the given pod mounts a claim that the wanted pod also mounts. Two such pods should not run at
    /// once, because most volumes can be attached to only one node.</summary>
    public bool SharesClaimWith(V1Pod pod) => ClaimsOf(Pod).Intersect(ClaimsOf(pod)).Any();

    public bool MustWaitFor(V1Pod pod) => OwnClaim is not null && ClaimsOf(pod).Contains(OwnClaim);

    private static IEnumerable<string> ClaimsOf(V1Pod pod) =>
        (pod.Spec.Volumes ?? []).Select(volume => volume.PersistentVolumeClaim?.ClaimName).OfType<string>();
}
