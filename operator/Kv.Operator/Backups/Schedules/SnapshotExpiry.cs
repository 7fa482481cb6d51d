using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Deletion;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Backups.Schedules;

/// <summary>Deletes the snapshots that retention has expired, with their files, whether or not their KvSnapshots still
/// exist. It also keeps the <see cref="SnapshotLedger"/> up to date.</summary>
internal sealed class SnapshotExpiry(IKubernetesClient client, ISnapshotEvents events, DeletionWithoutFinalizer files)
{
    /// <param name="existing">The KvSnapshots of the namespace.</param>
    /// <param name="expired">Existing KvSnapshots, and entries of the ledger.</param>
    public async Task RunAsync(
        ClusterLayout layout,
        SnapshotLedger ledger,
        IList<V1KvSnapshot> existing,
        IReadOnlyList<V1KvSnapshot> expired,
        CancellationToken token)
    {
        List<V1KvSnapshot> objects = [];
        List<V1KvSnapshot> entries = [];
        foreach (V1KvSnapshot snapshot in expired)
        {
            string text = $"Deleting the snapshot {snapshot.Name()} according to the retention policy.";
            events.Publish(layout.Cluster, isWarning: false, "SnapshotExpired", text);
            if (existing.Contains(snapshot))
                objects.Add(await RequestFileDeletionAsync(snapshot, token));
            else if (await TryDeleteFileAsync(layout, snapshot, token))
                entries.Add(snapshot);
        }

        // The ledger is written before the objects go, so that their files are not deleted a second time.
        await ledger.SaveAsync([.. existing.Except(expired), .. objects], entries, layout, token);
        foreach (V1KvSnapshot snapshot in objects)
            await client.DeleteAsync(snapshot, token);
    }

    private async Task<V1KvSnapshot> RequestFileDeletionAsync(V1KvSnapshot snapshot, CancellationToken token)
    {
        if (!FileDeletion.AwaitsRetention(snapshot))
            return snapshot;
        V1KvSnapshot changed = KubernetesJson.Clone(snapshot);
        changed.SetAnnotation(SnapshotNames.DeleteFile, "true");
        return await client.PatchAsync(snapshot, changed, token);
    }

    private async Task<bool> TryDeleteFileAsync(ClusterLayout layout, V1KvSnapshot entry, CancellationToken token)
    {
        try
        {
            return await files.StartAsync(entry, SnapshotLedger.FindReasonToKeep(entry), token);
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            string text = $"The API server rejected the Job that deletes the file of {entry.Name()}, which will be " +
                $"retried: {exception.Status.Message}";
            events.Publish(layout.Cluster, isWarning: true, "DeletionBlocked", text);
            return false;
        }
    }
}
