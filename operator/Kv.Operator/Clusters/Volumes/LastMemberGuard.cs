using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Observing.Readers;

namespace Kv.Operator.Clusters.Volumes;

/// <summary>Finds out whether evicting a cluster's only member could lose its data. A drain usually precedes the
/// deletion of a node, and with it of its local volumes.</summary>
public sealed class LastMemberGuard
{
    /// <summary>Caches, by the name of a PersistentVolume, whether that volume is on a node's own disk. An entry never
    /// expires, because a volume's node affinity does not change.</summary>
    private readonly Dictionary<string, bool> _isLocal = [];

    /// <summary>Whether the cluster's only member must be protected from eviction, because its volume is on a node's
    /// own disk, or its claim is being deleted. <see cref="RefreshAsync"/> updates the value.</summary>
    public bool IsPinned { get; private set; }

    /// <summary>Updates <see cref="IsPinned"/>, which makes the PodDisruptionBudget forbid the eviction of a cluster's
    /// only member. That is needed if the member's data could be lost with its pod or node, because its volume is on
    /// the node's own disk or its claim is being deleted.</summary>
    /// <param name="voters">The present number of voting members.</param>
    public async Task RefreshAsync(
        IClusterObjects objects,
        IKubernetesClient client,
        ClusterLayout layout,
        int voters,
        CancellationToken cancellationToken)
    {
        bool hasSingleMember = Math.Max(voters, layout.Spec.Replicas) == 1;
        bool hasDisruptionBudget = layout.Spec.Disruption is not { Enabled: false };
        if (!hasSingleMember || !hasDisruptionBudget)
        {
            IsPinned = false;
            return;
        }

        bool isPinned = false;
        var claims = await objects.VolumesOfAsync(layout.Namespace, layout.Name, cancellationToken);
        foreach (V1PersistentVolumeClaim claim in claims)
        {
            bool isInUse =
                claim.GetAnnotation(Names.ClusterUid) == layout.Uid && claim.GetLabel(Names.Retained) is null;
            if (!isInUse)
                continue;
            if (claim.DeletionTimestamp() is not null)
                isPinned = true;
            else
                isPinned |= await IsLocalAsync(client, claim, cancellationToken);
        }

        IsPinned = isPinned;
    }

    /// <summary>Whether a claim is bound to a volume on a node's own disk. The result is false if the claim is not
    /// bound yet, or if the operator may not read the volume.</summary>
    private async Task<bool> IsLocalAsync(
        IKubernetesClient client, V1PersistentVolumeClaim claim, CancellationToken cancellationToken)
    {
        if (claim.Spec.VolumeName is not { Length: > 0 } name)
            return false;
        if (_isLocal.TryGetValue(name, out bool isLocal))
            return isLocal;
        try
        {
            V1PersistentVolume? volume =
                await client.GetAsync<V1PersistentVolume>(name, cancellationToken: cancellationToken);
            return _isLocal[name] = StrandedVolumes.IsLocal(volume, claim);
        }
        catch (KubernetesException exception) when (exception.IsForbidden)
        {
            // An operator that is limited to some namespaces may lack the permission to read PersistentVolumes.
            return _isLocal[name] = false;
        }
    }
}
