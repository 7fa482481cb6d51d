using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Clusters.Volumes;
using Kv.Operator.Resources.ApiCalls;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Deletion;

/// <summary>Deletes the pods of a KvCluster that no longer exists, and retains or deletes its claims. The cleanup need
/// not wait for the pods before it deletes the claims, because Kubernetes keeps a deleted claim until its pod has
/// ended.</summary>
internal sealed class ClusterCleanup(IKubernetesClient client, ISnapshotEvents events)
{
    private readonly LiveObjects _live = new(client);

    /// <summary>Makes one attempt to delete the cluster's pods, and to retain or delete its claims.</summary>
    /// <param name="reasonToKeep">The reason to retain the claims, which appears in an event. If it is null, the claims
    /// are deleted.</param>
    /// <returns>Whether the cleanup is complete, so that only retained claims are left.</returns>
    public async Task<bool> AdvanceAsync(
        ClusterLayout layout, string? reasonToKeep, CancellationToken cancellationToken)
    {
        var allPods = await _live.PodsOfAsync(layout.Namespace, layout.Name, cancellationToken);
        V1Pod[] pods = [.. allPods.Where(pod => IsToDelete(pod, layout))];
        foreach (V1Pod pod in pods.Where(pod => pod.DeletionTimestamp() is null))
            await client.DeleteAsync(pod, cancellationToken);

        var allClaims = await _live.VolumesOfAsync(layout.Namespace, layout.Name, cancellationToken);
        V1PersistentVolumeClaim[] claims = [.. allClaims.Where(claim => IsToRelease(claim, layout))];
        foreach (V1PersistentVolumeClaim claim in claims.Where(claim => claim.DeletionTimestamp() is null))
            Publish(layout, await ReleaseAsync(layout, claim, reasonToKeep, cancellationToken));
        if (reasonToKeep is null)
        {
            foreach (V1PersistentVolumeClaim log in allClaims.Where(each => IsLeftBehindLog(each, allClaims, layout)))
                await client.DeleteAsync(log, cancellationToken);
        }

        if (pods.Length + claims.Length > 0)
            return false;
        Publish(layout, new ClusterAction.RemoveFinalizer("The cluster was deleted. Cleanup is complete."));
        return true;
    }

    /// <summary>Whether a pod belongs to the deleted cluster, and so must be deleted too. A pod whose volume a backup
    /// tool is filling also names that cluster's UID, but it must stay, because a user has restored it since the
    /// deletion.</summary>
    private static bool IsToDelete(V1Pod pod, ClusterLayout layout) =>
        pod.GetAnnotation(Names.ClusterUid) == layout.Uid && !RestoredObjectReader.IsFilling(pod);

    /// <summary>Whether a claim belongs to the deleted cluster, and has yet to be retained or deleted.</summary>
    private static bool IsToRelease(V1PersistentVolumeClaim claim, ClusterLayout layout)
    {
        if (ObservedStateReader.Read(claim, layout) is not { IsOurs: true, IsRetained: false })
            return false;

        // A claim that a backup tool has restored also names the deleted cluster's UID, but must be left alone. It is
        // recognized because the claim UID in its annotation is not its own.
        bool isRestored = ClaimHome.Read(claim) is { } home && home.Uid != claim.Uid();
        return !isRestored;
    }

    /// <summary>Whether a claim holds the write-ahead log of a member whose data claim is gone. An attempt that fails
    /// between the deletions of a member's two claims leaves such a claim behind.</summary>
    private static bool IsLeftBehindLog(
        V1PersistentVolumeClaim claim, IEnumerable<V1PersistentVolumeClaim> allClaims, ClusterLayout layout)
    {
        if (ClusterLayout.MemberOfLog(claim.Name()) is not { } member || claim.DeletionTimestamp() is not null)
            return false;
        if (claim.GetAnnotation(Names.ClusterUid) != layout.Uid || claim.GetLabel(Names.Retained) is not null)
            return false;

        // A claim that is newer than the cluster's deletion comes from a backup tool, which may yet restore the data
        // claim too.
        if (claim.CreationTimestamp() > layout.Cluster.DeletionTimestamp())
            return false;
        return allClaims.All(each => each.Name() != ClusterLayout.VolumeNameOf(member));
    }

    /// <summary>Deletes a claim of a deleted KvCluster together with its member's log claim, or labels the claim as
    /// retained if there is a reason to keep its data.</summary>
    /// <param name="reasonToKeep">Why the data must be kept; null if the caller knows no such reason.</param>
    /// <returns>A description of what was done, from which the caller publishes an event.</returns>
    private async Task<ClusterAction> ReleaseAsync(
        ClusterLayout layout, V1PersistentVolumeClaim claim, string? reasonToKeep, CancellationToken cancellationToken)
    {
        ClusterRecord record = RecordConverter.Read(layout.Cluster.Status ?? new KvClusterStatus());
        ObservedVolume volume = ObservedStateReader.Read(claim, layout);
        if (volume.HoldsOtherThan(record.ClusterId))
            reasonToKeep ??= "it holds another cluster's data";
        if (reasonToKeep is null)
        {
            await client.DeleteAsync<V1PersistentVolumeClaim>(
                claim.Name(), layout.Namespace, ExactDeletion.Of(volume.Uid, volume.Version), cancellationToken);
            await new LogClaims(client).DeleteAsync(layout, volume.Member, cancellationToken);
            return new ClusterAction.DeleteVolume(
                volume.Member, volume.Uid, volume.Version, "The cluster was deleted.");
        }

        V1PersistentVolumeClaim retained = KubernetesJson.Clone(claim);
        ClaimChanges.Retain(layout, record, retained);
        await client.PatchAsync(claim, retained, cancellationToken);
        return new ClusterAction.RetainVolume(volume.Member, volume.Uid, $"It is kept because {reasonToKeep}.");
    }

    private void Publish(ClusterLayout layout, ClusterAction action) =>
        events.Publish(layout.Cluster, isWarning: false, EventReasons.Of(action), EventText.Of(action));
}
