using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Objects;
using Kv.Operator.Observing;
using Kv.Operator.Planning;
using Kv.Operator.Volumes;

namespace Kv.Operator.Reconciling;

/// <summary>Fits the spread rules of one pod to its volume and to the members that are leaving. None of this is part of
/// the template, so it makes no pod outdated.</summary>
internal sealed class PodPlacer(IKubernetesClient client)
{
    private const string KarpenterDefinition = "nodepools.karpenter.sh";

    public async Task PlaceAsync(
        V1Pod pod,
        ClusterLayout layout,
        Observation observation,
        AvoidedPlaces? avoided,
        CancellationToken cancellationToken)
    {
        await FitAsync(pod, layout, observation, cancellationToken);
        bool inspects = pod.GetAnnotation(Api.Names.Inspects) is not null;

        // Karpenter adds no node for a pod that names nodes. In doubt, only the pod that may wait for days names them.
        if (avoided is not { AreFull: true } || !(await HasKarpenterAsync(cancellationToken) ?? !inspects))
        {
            Spread.Avoid(pod, avoided);
        }
        else if (inspects)
        {
            string[] full = avoided.Nodes.Split(',');
            IEnumerable<ObservedPod> elsewhere = observation.Observed.Pods.Where(each => !full.Contains(each.Node));
            Spread.AvoidMembers(pod, layout, [pod.Name(), .. elsewhere.Select(each => each.Member)]);
        }
    }

    /// <returns>Null if the operator may not find out.</returns>
    private async Task<bool?> HasKarpenterAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetAsync<V1CustomResourceDefinition>(
                KarpenterDefinition, cancellationToken: cancellationToken) is not null;
        }
        catch (KubernetesException refused) when (refused.IsForbidden)
        {
            return null;
        }
    }

    private async Task FitAsync(
        V1Pod pod, ClusterLayout layout, Observation observation, CancellationToken cancellationToken)
    {
        if (layout.Spec.Scheduling is not ({ NodeSpread: Api.SpreadRule.Required } or
            { ZoneSpread: Api.SpreadRule.Required }))
        {
            return;
        }

        ClusterRecord record = observation.Observed.Record;
        if (record.Find(pod.Name()) is { Phase: MemberPhase.Joining })
        {
            Spread.Overlook(pod, layout, [.. observation.Observed.Pods.Select(each => each.Member)
                .Where(name => record.Find(name) is null or { Phase: MemberPhase.Replacing or MemberPhase.Leaving })
                .OrderBy(name => record.Find(name) is null)]);
            return;
        }

        Spread.Overlook(pod, layout, []);
        foreach (V1PersistentVolumeClaim claim in observation.Volumes.Concat(observation.LogClaims).Where(claim =>
            claim.Spec.VolumeName is { Length: > 0 } &&
            pod.Spec.Volumes.Any(volume => volume.PersistentVolumeClaim?.ClaimName == claim.Name())))
        {
            // A volume that cannot be read may be tied to its zone.
            V1PersistentVolume? volume = await FindAsync(claim.Spec.VolumeName, cancellationToken);
            if (volume is null || volume.Spec.NodeAffinity is not null)
                Spread.Relax(pod, layout, isTiedToNode: StrandedVolumes.IsLocal(volume, claim));
        }
    }

    private async Task<V1PersistentVolume?> FindAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetAsync<V1PersistentVolume>(name, cancellationToken: cancellationToken);
        }
        catch (KubernetesException refused) when (refused.IsForbidden)
        {
            return null;
        }
    }
}
