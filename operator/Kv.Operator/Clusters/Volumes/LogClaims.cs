using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Resources.ApiCalls;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Volumes;

/// <summary>Manages the claims of spec.storage.log. The planner sees only a member's data claim; the log claim is
/// retained or deleted with it. The log claim is created first and deleted last, so a data claim without its log claim
/// has lost acknowledged writes.</summary>
internal sealed class LogClaims(IKubernetesClient client)
{
    /// <exception cref="BlockedException">The name is taken.</exception>
    public async Task CreateAsync(ClusterLayout layout, string member, CancellationToken cancellationToken)
    {
        if (layout.Spec.Storage.Log is not { } spec)
            return;
        V1PersistentVolumeClaim claim = MemberVolume.Build(layout, member);
        claim.Metadata.Name = ClusterLayout.LogVolumeNameOf(member);
        claim.Spec.StorageClassName = spec.StorageClassName ?? claim.Spec.StorageClassName;
        claim.Spec.Resources!.Requests!["storage"] = new ExactQuantity(spec.Size);
        V1PersistentVolumeClaim found = await FindAsync(layout, member, [], cancellationToken)
            ?? await client.CreateAsync(claim, OwnWrites.Real, cancellationToken);
        if (found.GetAnnotation(Names.ClusterUid) != layout.Uid || found.DeletionTimestamp() is not null)
        {
            throw new BlockedException(
                BlockReason.ForeignObject,
                $"The PersistentVolumeClaim {found.Name()} already exists, and is being deleted or does not belong " +
                "to this cluster. Delete it if its data is not needed, or give the KvCluster another name.");
        }
    }

    /// <summary>Call it after the member's data claim has been deleted.</summary>
    public async Task DeleteAsync(ClusterLayout layout, string member, CancellationToken cancellationToken)
    {
        if (layout.Spec.Storage.Log is not null &&
            await FindAsync(layout, member, [], cancellationToken) is { } claim &&
            claim.GetAnnotation(Names.ClusterUid) == layout.Uid)
        {
            await client.DeleteAsync(claim, cancellationToken);
        }
    }

    /// <param name="known">The claims with the cluster's label. A copy from another cluster lacks it.</param>
    public async Task<bool> IsLostAsync(
        ClusterLayout layout,
        V1PersistentVolumeClaim data,
        IEnumerable<V1PersistentVolumeClaim> known,
        CancellationToken cancellationToken) =>
        data.GetAnnotation(Names.HasLogVolume) is not null && layout.IsMemberClaim(data.Name()) &&
        await FindAsync(layout, ObservedStateReader.MemberOf(data), known, cancellationToken)
            is null or { Metadata.DeletionTimestamp: not null } or { Status.Phase: "Lost" };

    /// <summary>Gives a log claim the cluster UID and the retained label of its data claim, and grows it to the size in
    /// the spec. If both the data claim and the member are gone, the log claim is marked as retained.</summary>
    /// <returns>Null if nothing needs to change.</returns>
    public static V1PersistentVolumeClaim? Follow(
        ClusterLayout layout, V1PersistentVolumeClaim log, IEnumerable<V1PersistentVolumeClaim> known)
    {
        string member = ClusterLayout.MemberOfLog(log.Name())!;
        V1PersistentVolumeClaim? data = known.FirstOrDefault(each => each.Name() == ClusterLayout.VolumeNameOf(member));
        if ((data ?? log).GetAnnotation(Names.ClusterUid) != layout.Uid || log.DeletionTimestamp() is not null)
            return null;
        bool isRetained = data is null
            ? layout.Cluster.Status?.Members?.Any(each => each.Name == member) != true
            : data.GetLabel(Names.Retained) is not null;
        V1PersistentVolumeClaim changed = KubernetesJson.Clone(log);
        changed.SetAnnotation(Names.ClusterUid, layout.Uid);
        changed.SetLabel(Names.Retained, isRetained ? "true" : null);
        if (!isRetained && layout.Spec.Storage.Log is { } spec && log.Status.Phase == "Bound" &&
            new ExactQuantity(spec.Size).RoundUp() > log.Spec.Resources?.Requests?["storage"].RoundUp())
        {
            changed.Spec.Resources!.Requests!["storage"] = new ExactQuantity(spec.Size);
        }

        return KubernetesJson.Serialize(changed) == KubernetesJson.Serialize(log) ? null : changed;
    }

    private async Task<V1PersistentVolumeClaim?> FindAsync(
        ClusterLayout layout,
        string member,
        IEnumerable<V1PersistentVolumeClaim> known,
        CancellationToken cancellationToken)
    {
        string name = ClusterLayout.LogVolumeNameOf(member);
        return known.FirstOrDefault(each => each.Name() == name)
            ?? await client.GetAsync<V1PersistentVolumeClaim>(name, layout.Namespace, cancellationToken);
    }
}
