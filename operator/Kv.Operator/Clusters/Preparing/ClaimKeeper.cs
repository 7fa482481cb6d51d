using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Memory;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Volumes;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Preparing;

/// <summary>Maintains the annotations on a cluster's data claims that stop Argo CD from deleting a claim, that record
/// where the claim's data was written (<see cref="ClaimHome"/>), and that hold the cluster's
/// <see cref="SecuritySettings"/>. None of them affects a pod. This class also keeps each log claim in step with its
/// member's data claim.</summary>
internal sealed class ClaimKeeper(IKubernetesClient client)
{
    private const string MemoryKey = "refused claim annotations";

    /// <summary>Patches each of a cluster's claims that is out of date. A data claim gets its annotations. A claim for
    /// a write-ahead log gets the owner and the retained label of its member's data claim, and the size in the spec.
    /// </summary>
    /// <param name="state">The operator's memory between reconcile passes, in which this method notes forbidden
    /// patches.</param>
    public async Task KeepAsync(
        IClusterObjects objects, ClusterLayout layout, ReconcileState state, CancellationToken cancellationToken)
    {
        IReadOnlyList<V1PersistentVolumeClaim> claims =
            await objects.VolumesOfAsync(layout.Namespace, layout.Name, cancellationToken);
        foreach (V1PersistentVolumeClaim claim in claims)
        {
            string key = $"{MemoryKey} {claim.Name()}";
            V1PersistentVolumeClaim? changed = ClusterLayout.MemberOfLog(claim.Name()) is null
                ? Annotate(layout, claim)
                : LogClaims.Follow(layout, claim, claims);
            if (changed is null || state.Applied.GetValueOrDefault(key) == claim.ResourceVersion())
                continue;

            try
            {
                await client.PatchAsync(claim, changed, cancellationToken);
            }
            catch (KubernetesException exception)
            {
                // An admission policy or a broken webhook must not stop repairs, so the error is ignored. A forbidden
                // patch is tried again only after the claim has changed.
                if (exception.IsForbidden)
                    state.Applied[key] = claim.ResourceVersion();
            }
        }
    }

    /// <summary>Returns a copy of a member's data claim with the annotations that it lacks. Returns null if the claim
    /// needs no change, is being deleted, or is not a member's.</summary>
    private static V1PersistentVolumeClaim? Annotate(ClusterLayout layout, V1PersistentVolumeClaim claim)
    {
        if (!layout.IsNamedIn(claim) || !layout.IsMemberClaim(claim.Name()) || claim.DeletionTimestamp() is not null)
            return null;
        ObservedVolume volume = ObservedStateReader.Read(claim, layout);
        var here = ClaimHome.Of(layout, claim);

        // The annotation "home" names the claim and the volume in which the data was written, so that a later copy can
        // be recognized. It is set only on a claim that holds a cluster's current data (MarkedFor is that cluster's
        // ID), and whose data was not itself copied here.
        bool needsHome = volume is { IsOurs: true, IsStale: false, MarkedFor: not 0, Origin: VolumeOrigin.Here } &&
            ClaimHome.Read(claim) != here;
        string security = MemberVolume.SecurityOf(layout);
        bool needsSecurity = volume.IsOurs && claim.GetAnnotation(Names.Security) != security;
        if (!needsHome && !needsSecurity && MemberVolume.IsProtected(claim))
            return null;

        V1PersistentVolumeClaim changed = KubernetesJson.Clone(claim);
        MemberVolume.Protect(changed);
        if (needsHome)
            changed.SetAnnotation(Names.Home, here.ToString());
        if (needsSecurity)
            changed.SetAnnotation(Names.Security, security);
        return changed;
    }
}
