using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Backups.Schedules;

/// <summary>All KvSnapshots that name a cluster, and the three groups among them to which retention applies separately:
/// the scheduled snapshots, the snapshots before upgrades, and the copies of scheduled snapshots in a second
/// destination.</summary>
internal sealed record ClusterSnapshots(
    V1KvSnapshot[] All, V1KvSnapshot[] Scheduled, V1KvSnapshot[] Upgrades, V1KvSnapshot[] Copies)
{
    /// <summary>The names that the KvSnapshots of other clusters have taken in the namespace, and that this cluster's
    /// schedule therefore cannot use.</summary>
    public IReadOnlyList<string> ForeignNames { get; private init; } = [];

    /// <summary>The snapshots whose files await retention although their KvSnapshots have been deleted.</summary>
    public IReadOnlyList<V1KvSnapshot> Deleted { get; private init; } = [];

    /// <summary>Sorts the snapshots of a namespace into the groups of one cluster. The groups exclude the snapshots of
    /// another cluster that had the same name.</summary>
    public static ClusterSnapshots Of(ClusterLayout layout, IList<V1KvSnapshot> inNamespace, V1KvSnapshot[] deleted)
    {
        V1KvSnapshot[] all = [.. inNamespace.Where(each => each.Spec.Cluster == layout.Name), .. deleted];
        V1KvSnapshot[] With(string label) =>
        [
            .. all.Where(each => each.GetLabel(label) == layout.Name &&
                each.GetAnnotation(Names.ClusterUid) is not null &&
                SnapshotLineage.IsOf(each, layout) && !IsBeingRestored(each, layout)),
        ];
        return new ClusterSnapshots(
            all, With(SnapshotNames.ScheduleLabel), With(SnapshotNames.UpgradeLabel), With(SnapshotNames.CopyLabel))
        {
            Deleted = deleted,
            ForeignNames = [.. inNamespace.Where(each => each.Spec.Cluster != layout.Name).Select(each => each.Name())],
        };
    }

    /// <summary>Returns the newest verified snapshot that the present private keys can decrypt, from each of three
    /// groups: scheduled snapshots, snapshots before upgrades, and copies. Retention spares these snapshots, because
    /// the later snapshots may be encrypted for a key that is lost.</summary>
    public IEnumerable<V1KvSnapshot> LastReadable(BackupKeys keys) => new[] { Scheduled, Upgrades, Copies }
        .Select(group => BackupCondition.FindNewest(group.Where(each => !keys.Lack(BackupKeys.RecipientsOf(each)))))
        .OfType<V1KvSnapshot>();

    /// <summary>Lists the encryption keys that the schedule no longer names but that existing snapshots still need,
    /// with the time until which each key is needed. Returns null if there are no such keys.</summary>
    /// <param name="runs">The times of the schedule's coming runs. The result assumes that these runs succeed.</param>
    public KvOldKeyStatus[]? FindOldKeys(SnapshotScheduleSpec spec, BackupKeys keys, IEnumerable<DateTime> runs)
    {
        var coming = new Lazy<DateTime[]>(() => [.. runs.Take(spec.Retention?.KeepLast ?? 1)]);
        return keys.FindOld(
            All.Where(each => each.Status?.Phase == SnapshotReport.Done && each.DeletionTimestamp() is null),
            spec.Destination.Encryption?.Recipients ?? [],
            BackupKeys.RecipientsOf,
            ExpiryOf);

        DateTime? ExpiryOf(V1KvSnapshot snapshot)
        {
            if (Scheduled.Contains(snapshot))
                return Retention.ExpiryOf(snapshot, Scheduled, spec.Retention, coming.Value);
            if (spec.CopyTo is not null && Copies.Contains(snapshot))
                return Retention.ExpiryOf(snapshot, Copies, spec.Retention, coming.Value);
            return null;
        }
    }

    /// <summary>Whether a backup tool or an import has created a snapshot that does not have its final status back yet.
    /// Such a snapshot belongs to no group, because it would look like a run in progress.</summary>
    private static bool IsBeingRestored(V1KvSnapshot snapshot, ClusterLayout layout)
    {
        if (SnapshotRecord.AwaitsAdoption(snapshot))
            return true;
        bool isRestored = snapshot.Status?.Restored == true || snapshot.GetAnnotation(Names.ClusterUid) != layout.Uid;
        return isRestored && !SnapshotReport.IsOver(snapshot);
    }
}
