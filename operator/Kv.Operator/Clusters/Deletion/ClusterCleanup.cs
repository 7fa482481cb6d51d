using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Acting;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Clusters.Volumes;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Deletion;

/// <summary>Stops the pods of a KvCluster that no longer exists, and retains or deletes its claims. It need not wait
/// between the two, because Kubernetes keeps a deleted claim until its pod has ended.</summary>
internal sealed class ClusterCleanup(IKubernetesClient client, ISnapshotEvents events)
{
    private readonly LiveObjects _live = new(client);

    /// <param name="reasonToKeep">Null to delete the claims.</param>
    /// <returns>Whether only retained claims are left.</returns>
    public async Task<bool> AdvanceAsync(
        ClusterLayout layout, string? reasonToKeep, CancellationToken cancellationToken)
    {
        // What a backup tool has restored since the deletion has the same annotations, but is wanted.
        bool IsOurs(V1Pod pod) =>
            pod.GetAnnotation(Names.ClusterUid) == layout.Uid && !RestoredObjectReader.IsFilling(pod);
        bool IsToRelease(V1PersistentVolumeClaim claim) =>
            ObservedStateReader.Read(claim, layout) is { IsOurs: true, IsRetained: false } &&
            (ClaimHome.Read(claim) is not { } home || home.Uid == claim.Uid());
        V1Pod[] pods = [.. (await _live.PodsOfAsync(layout.Namespace, layout.Name, cancellationToken)).Where(IsOurs)];
        foreach (V1Pod pod in pods.Where(pod => pod.DeletionTimestamp() is null))
            await client.DeleteAsync(pod, cancellationToken);

        V1PersistentVolumeClaim[] claims =
            [.. (await _live.VolumesOfAsync(layout.Namespace, layout.Name, cancellationToken)).Where(IsToRelease)];
        foreach (V1PersistentVolumeClaim claim in claims.Where(claim => claim.DeletionTimestamp() is null))
            Publish(layout, await ReleaseAsync(layout, claim, reasonToKeep, cancellationToken));
        if (pods.Length + claims.Length > 0)
            return false;
        Publish(layout, new ClusterAction.RemoveFinalizer("The cluster was deleted. Cleanup is complete."));
        return true;
    }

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
                claim.Name(), layout.Namespace, ClusterExecutor.Exactly(volume.Uid, volume.Version), cancellationToken);
            await new LogClaims(client).DeleteAsync(layout, volume.Member, cancellationToken);
            return new ClusterAction.DeleteVolume(
                volume.Member, volume.Uid, volume.Version, "The cluster was deleted.");
        }

        V1PersistentVolumeClaim retained = KubernetesJson.Clone(claim);
        ClusterExecutor.Retain(layout, record, retained);
        await client.PatchAsync(claim, retained, cancellationToken);
        return new ClusterAction.RetainVolume(volume.Member, volume.Uid, $"It is kept because {reasonToKeep}.");
    }

    private void Publish(ClusterLayout layout, ClusterAction action) =>
        events.Publish(layout.Cluster, isWarning: false, EventReasons.Of(action), EventText.Of(action));
}
