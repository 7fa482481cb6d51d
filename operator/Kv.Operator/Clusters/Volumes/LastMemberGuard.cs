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
    /// <summary>Cached by PersistentVolume name, because a volume's node affinity does not change.</summary>
    private readonly Dictionary<string, bool> _isLocal = [];

    public bool IsPinned { get; private set; }

    public async Task RefreshAsync(
        IClusterObjects objects,
        IKubernetesClient client,
        ClusterLayout layout,
        int voters,
        CancellationToken cancellationToken)
    {
        bool isPinned = false;
        if (Math.Max(voters, layout.Spec.Replicas) == 1 && layout.Spec.Disruption is not { Enabled: false })
        {
            foreach (V1PersistentVolumeClaim claim in await objects.VolumesOfAsync(
                layout.Namespace, layout.Name, cancellationToken))
            {
                if (claim.GetAnnotation(Names.ClusterUid) == layout.Uid && claim.GetLabel(Names.Retained) is null)
                {
                    isPinned |= claim.DeletionTimestamp() is not null
                        || await IsLocalAsync(client, claim, cancellationToken);
                }
            }
        }

        IsPinned = isPinned;
    }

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
            return _isLocal[name] = false; // a namespace-scoped operator may lack this permission
        }
    }
}
