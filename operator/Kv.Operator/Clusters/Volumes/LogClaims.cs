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

/// <summary>Manages the separate claims for the members' write-ahead logs, which spec.storage.log asks for. The planner
/// sees only a member's data claim, and the log claim is retained or deleted with that claim. The log claim is created
/// first and deleted last, so a member that has a data claim but no log claim has lost acknowledged writes.</summary>
internal sealed class LogClaims(IKubernetesClient client)
{
    /// <summary>Creates the claim for a member's write-ahead log, if the spec asks for one and it does not exist
    /// yet.</summary>
    /// <exception cref="BlockedException">A claim of that name exists, but is being deleted or belongs to another
    /// cluster.</exception>
    public async Task CreateAsync(ClusterLayout layout, string member, CancellationToken cancellationToken)
    {
        if (layout.Spec.Storage.Log is not { } spec)
            return;
        V1PersistentVolumeClaim claim = MemberVolume.Build(layout, member);
        claim.Metadata.Name = ClusterLayout.LogVolumeNameOf(member);
        claim.Spec.StorageClassName = spec.StorageClassName ?? claim.Spec.StorageClassName;
        claim.Spec.Resources!.Requests!["storage"] = new ExactQuantity(spec.Size);
        V1PersistentVolumeClaim? found = await FindAsync(layout, member, [], cancellationToken);
        found ??= await client.CreateAsync(claim, OwnWrites.Real, cancellationToken);
        if (found.GetAnnotation(Names.ClusterUid) != layout.Uid || found.DeletionTimestamp() is not null)
        {
            throw new BlockedException(
                BlockReason.ForeignObject,
                $"The PersistentVolumeClaim {found.Name()} already exists, and is being deleted or does not belong " +
                "to this cluster. Delete it if its data is not needed, or give the KvCluster another name.");
        }
    }

    /// <summary>Deletes the claim for a member's write-ahead log. Call this method only after the member's data claim
    /// has been deleted, because a data claim without its log claim counts as lost data.</summary>
    public async Task DeleteAsync(ClusterLayout layout, string member, CancellationToken cancellationToken)
    {
        if (layout.Spec.Storage.Log is null)
            return;
        V1PersistentVolumeClaim? claim = await FindAsync(layout, member, [], cancellationToken);
        if (claim is not null && claim.GetAnnotation(Names.ClusterUid) == layout.Uid)
            await client.DeleteAsync(claim, cancellationToken);
    }

    /// <summary>Whether a member's data claim needs a separate claim for the write-ahead log, and that log claim is
    /// missing, is being deleted or has lost its volume.</summary>
    /// <param name="known">The claims that have the cluster's label. A log claim that is not among them is read from
    /// the API server, because a claim that was copied from another cluster lacks the label.</param>
    public async Task<bool> IsLostAsync(
        ClusterLayout layout,
        V1PersistentVolumeClaim data,
        IEnumerable<V1PersistentVolumeClaim> known,
        CancellationToken cancellationToken)
    {
        bool needsLogClaim = data.GetAnnotation(Names.HasLogVolume) is not null && layout.IsMemberClaim(data.Name());
        if (!needsLogClaim)
            return false;
        V1PersistentVolumeClaim? log =
            await FindAsync(layout, ObservedStateReader.MemberOf(data), known, cancellationToken);
        return log is null or { Metadata.DeletionTimestamp: not null } or { Status.Phase: "Lost" };
    }

    /// <summary>Keeps the claim for a member's write-ahead log in step with the member's data claim. Returns a copy of
    /// the log claim that has the data claim's cluster UID and retained label, and is grown to the size in the spec. If
    /// neither the data claim nor the member exists any more, the copy is labeled as retained.</summary>
    /// <param name="known">The cluster's claims, among which the data claim is looked up.</param>
    /// <returns>The changed copy; null if the log claim needs no change, is being deleted, or belongs to another
    /// cluster.</returns>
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
        if (!isRetained && layout.Spec.Storage.Log is { } spec && log.Status.Phase == "Bound")
        {
            long wantedBytes = new ExactQuantity(spec.Size).RoundUp();
            long? requestedBytes = log.Spec.Resources?.Requests?["storage"].RoundUp();
            if (wantedBytes > requestedBytes)
                changed.Spec.Resources!.Requests!["storage"] = new ExactQuantity(spec.Size);
        }

        return KubernetesJson.Serialize(changed) == KubernetesJson.Serialize(log) ? null : changed;
    }

    /// <summary>Returns the claim for a member's write-ahead log, from the known claims or else from the API server;
    /// null if that claim does not exist.</summary>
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
