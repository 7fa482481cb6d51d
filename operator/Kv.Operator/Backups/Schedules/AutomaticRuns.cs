using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;

namespace Kv.Operator.Backups.Schedules;

/// <summary>Tells the snapshots that the operator has asked for from those that only have their labels, such as a
/// manifest that was copied from one. Those would push real backups out of retention. The operator records each run in
/// the cluster's status before it creates the KvSnapshot.</summary>
internal sealed class AutomaticRuns(IKubernetesClient client, ISnapshotEvents events)
{
    private const string Reason = "SnapshotNotScheduled";

    /// <summary>What follows the cluster's name in a snapshot of a schedule, a hibernation or an upgrade.</summary>
    private const string NameEnding =
        @"([0-9]{8}-[0-9]{4}-[0-9a-f]{4}(-[acr][0-9]+)?|asleep-[0-9]{8}-[0-9]{6}|before-[0-9.]+(-[0-9]+)?)";

    private static readonly string[] Labels =
        [SnapshotNames.ScheduleLabel, SnapshotNames.UpgradeLabel, SnapshotNames.CopyLabel];

    /// <summary>Handles a new snapshot that has a run's label, although the cluster does not ask for it. If the
    /// operator has created it, its request was withdrawn since, and it is deleted. Any other becomes manual.</summary>
    /// <returns>Whether it has changed or deleted the snapshot.</returns>
    public async Task<bool> RejectUnaskedAsync(V1KvSnapshot snapshot, V1KvCluster cluster, CancellationToken token)
    {
        bool isNew = snapshot.Status?.Phase is null;
        if (!isNew || snapshot.GetAnnotation(Names.ClusterUid) != cluster.Uid())
            return false;

        string? earned = await FindEarnedLabelAsync(snapshot, cluster.Status, token);
        string[] unearned = [.. Labels.Where(label => label != earned && snapshot.GetLabel(label) is not null)];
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
        string text = $"Removed the label {string.Join(" and ", unearned)} from the KvSnapshot {snapshot.Name()}, " +
            "because the cluster has not asked for it. Retention neither counts nor deletes a manual snapshot.";
        events.Publish(cluster, isWarning: true, Reason, text);
        return true;
    }

    // A manifest that was copied from a snapshot has another name, or the record of that snapshot.
    private static bool LooksAutomatic(V1KvSnapshot snapshot, V1KvCluster cluster) =>
        snapshot.GetAnnotation(SnapshotNames.Record) is null &&
        Regex.IsMatch(snapshot.Name(), $@"\A{Regex.Escape(cluster.Name())}-{NameEnding}(-copy[0-9]*)?\z");

    private async Task<string?> FindEarnedLabelAsync(
        V1KvSnapshot snapshot, KvClusterStatus? status, CancellationToken token)
    {
        // Retention counts all copies of one snapshot as one. The schedule copies no restored snapshot.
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
