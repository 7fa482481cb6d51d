using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Backups.Schedules;

/// <summary>Chooses between the usual folder and a subfolder that is named after the cluster's ID. An automatic
/// snapshot must stay out of a folder that may hold another cluster's backups, because it would be the newest file
/// there, and a restore of the newest snapshot would then miss the other cluster's data.</summary>
internal sealed class SnapshotFolders(IKubernetesClient client)
{
    /// <summary>Decides whether an automatic snapshot goes to a subfolder that is named after the cluster's ID, because
    /// the usual folder may hold another cluster's snapshots.</summary>
    /// <returns>The snapshot's location in the subfolder. The result is null for the usual folder, for a snapshot that
    /// is neither scheduled nor taken before an upgrade, and for one that has already started.</returns>
    public async Task<string?> FindSeparateLocationAsync(
        V1KvSnapshot snapshot, ClusterLayout layout, CancellationToken cancellationToken)
    {
        string? name = snapshot.GetLabel(SnapshotNames.ScheduleLabel) ?? snapshot.GetLabel(SnapshotNames.UpgradeLabel);
        if (name is null || snapshot.Status?.StartedAt is not null)
            return null;
        string id = layout.Cluster.Status.ClusterId!;
        string separate = SnapshotStorage.SeparateLocationOf(snapshot, id);
        if (StoredForeignBackups.Read(layout.Cluster).Result == ForeignSearch.Found)
            return separate;

        // A cluster that has once put its snapshots into a subfolder named after its ID, to keep them apart from
        // another cluster's, must go on doing so. Its earlier KvSnapshots show that, even if its status was lost.
        IList<V1KvSnapshot> scheduled = await client.ListAsync<V1KvSnapshot>(
            layout.Namespace, $"{SnapshotNames.ScheduleLabel}={name}", cancellationToken);
        if (scheduled.Any(each => HasUsedSubfolder(each, id)))
            return separate;

        // An unfinished or failed search for another cluster's snapshots does not show that the folder has none. But a
        // cluster that already writes to the usual folder stays there, because a move would protect nothing and would
        // split its snapshots.
        bool usesUsualFolder = scheduled.Any(each => IsEarlierAtSamePlace(each, snapshot, layout.Cluster));
        return ForeignBackups.IsUnknown(layout) && !usesUsualFolder ? separate : null;
    }

    /// <summary>Whether a snapshot has been written to the subfolder of this cluster ID. A failed snapshot does not
    /// count. Wrong credentials fail both the first snapshot and the search for another cluster's snapshots, and the
    /// cluster should use the usual folder once the credentials are corrected.</summary>
    private static bool HasUsedSubfolder(V1KvSnapshot snapshot, string clusterId) =>
        snapshot.Status is { Phase: not SnapshotReport.Failed } status &&
        status.Location == SnapshotStorage.SeparateLocationOf(snapshot, clusterId);

    /// <summary>Whether <paramref name="other"/> is a verified snapshot in the same destination as the new
    /// <paramref name="snapshot"/>, and was completed after this KvCluster was created. Such a snapshot shows that the
    /// cluster already writes there.</summary>
    private static bool IsEarlierAtSamePlace(V1KvSnapshot other, V1KvSnapshot snapshot, V1KvCluster cluster)
    {
        if (!SnapshotReport.IsGood(other))
            return false;
        string place = AllowedDestinations.Describe(snapshot.Spec.Destination);
        return other.Status.CompletedAt >= cluster.CreationTimestamp() &&
            AllowedDestinations.Describe(other.Spec.Destination) == place;
    }
}
