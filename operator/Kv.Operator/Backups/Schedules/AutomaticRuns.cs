using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;

namespace Kv.Operator.Backups.Schedules;

/// <summary>Distinguishes the snapshots that the operator has asked for from snapshots that only have the same labels,
/// for example because a user has copied the manifest of a scheduled snapshot. Such snapshots would push real backups
/// out of retention. The distinction is possible because the operator records each run in the cluster's status before
/// it creates the KvSnapshot.</summary>
internal sealed class AutomaticRuns(IKubernetesClient client, ISnapshotEvents events)
{
    private const string Reason = "SnapshotNotScheduled";

    /// <summary>Handles a new snapshot that has the label of an automatic snapshot, although the cluster's status does
    /// not ask for that snapshot. If the operator has created the snapshot, the request has been withdrawn since, and
    /// the snapshot is deleted. Any other such snapshot loses the label, and so becomes a manual snapshot.</summary>
    /// <returns>Whether this method has changed or deleted the snapshot.</returns>
    public async Task<bool> RejectUnaskedAsync(V1KvSnapshot snapshot, V1KvCluster cluster, CancellationToken token)
    {
        bool isNew = snapshot.Status?.Phase is null;
        if (!isNew || snapshot.GetAnnotation(Names.ClusterUid) != cluster.Uid())
            return false;

        // A label is earned if the operator has asked for a snapshot of that kind under this name.
        string? earned = await FindEarnedLabelAsync(snapshot, cluster.Status, token);
        string[] unearned =
            [.. SnapshotNames.AutomaticLabels.Where(label => label != earned && snapshot.GetLabel(label) is not null)];
        if (unearned.Length == 0)
            return false;

        if (LooksAutomatic(snapshot, cluster))
        {
            await client.DeleteAsync(snapshot, token);
            string notice = $"Deleted the KvSnapshot {snapshot.Name()} before it started, because the cluster no " +
                "longer asks for it.";
            events.Publish(cluster, isWarning: false, Reason, notice);
            return true;
        }

        V1KvSnapshot changed = KubernetesJson.Clone(snapshot);
        foreach (string label in unearned)
            changed.Metadata.Labels.Remove(label);
        await client.PatchAsync(snapshot, changed, token);
        string text =
            $"Removed the label {string.Join(" and ", unearned)} from the KvSnapshot {snapshot.Name()}, because the " +
            "cluster has not asked for that snapshot. Retention neither counts nor deletes a manual snapshot.";
        events.Publish(cluster, isWarning: true, Reason, text);
        return true;
    }

    /// <summary>Whether the operator itself has probably created a KvSnapshot. If a user has instead copied the
    /// manifest of an automatic KvSnapshot, the result has a name that the operator would not choose, or still has the
    /// annotation with the original's status.</summary>
    private static bool LooksAutomatic(V1KvSnapshot snapshot, V1KvCluster cluster) =>
        snapshot.GetAnnotation(SnapshotNames.Record) is null && RunNames.IsAutomatic(snapshot.Name(), cluster.Name());

    /// <summary>Returns the label that marks this KvSnapshot as scheduled, as taken before an upgrade, or as a copy, if
    /// the operator has asked for such a snapshot. The result is null if the KvSnapshot may carry none of those
    /// labels.</summary>
    private async Task<string?> FindEarnedLabelAsync(
        V1KvSnapshot snapshot, KvClusterStatus? status, CancellationToken token)
    {
        // Any copy of a finished scheduled snapshot may carry the label, because retention counts all copies of one
        // snapshot as one. The exception is the copy of a KvSnapshot that a backup tool or an import has restored,
        // because the schedule never makes such a copy.
        if (snapshot.Spec.CopyOf is { } name)
        {
            V1KvSnapshot? original = await client.GetAsync<V1KvSnapshot>(name, snapshot.Namespace(), token);
            bool isOfRun = original?.GetLabel(SnapshotNames.ScheduleLabel) is not null &&
                SnapshotReport.IsOver(original) && original.Status.Restored != true;
            return isOfRun ? SnapshotNames.CopyLabel : null;
        }

        if (snapshot.Name() == status?.Snapshots?.Current || snapshot.Name() == status?.Hibernation?.Snapshot)
            return SnapshotNames.ScheduleLabel;
        return snapshot.Name() == status?.UpgradeSnapshot?.Name ? SnapshotNames.UpgradeLabel : null;
    }
}
