using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Backups.Schedules;

/// <summary>The KvSnapshots that name a cluster, and the three groups to which retention applies separately.</summary>
internal sealed record ClusterSnapshots(
    V1KvSnapshot[] All, V1KvSnapshot[] Scheduled, V1KvSnapshot[] Upgrades, V1KvSnapshot[] Copies)
{
    /// <summary>The names that the snapshots of other clusters have taken in the namespace.</summary>
    public IReadOnlyList<string> ForeignNames { get; private init; } = [];

    /// <summary>The groups exclude the snapshots of another cluster with the same name. A restored snapshot counts once
    /// it has its status back: until then it would look like a run in progress.</summary>
    public static ClusterSnapshots Of(ClusterLayout layout, IList<V1KvSnapshot> inNamespace)
    {
        V1KvSnapshot[] all = [.. inNamespace.Where(each => each.Spec.Cluster == layout.Name)];
        bool IsBeingRestored(V1KvSnapshot each) =>
            SnapshotRecord.AwaitsAdoption(each) || (!SnapshotReport.IsOver(each) &&
            (each.Status?.Restored == true || each.GetAnnotation(Names.ClusterUid) != layout.Uid));
        V1KvSnapshot[] With(string label) =>
        [
            .. all.Where(each => each.GetLabel(label) == layout.Name &&
                each.GetAnnotation(Names.ClusterUid) is not null &&
                SnapshotLineage.IsOf(each, layout) && !IsBeingRestored(each)),
        ];
        return new ClusterSnapshots(
            all, With(SnapshotNames.ScheduleLabel), With(SnapshotNames.UpgradeLabel), With(SnapshotNames.CopyLabel))
        {
            ForeignNames = [.. inNamespace.Where(each => each.Spec.Cluster != layout.Name).Select(each => each.Name())],
        };
    }

    /// <summary>The newest snapshot of each group that the keys can decrypt. Retention spares them, because later ones
    /// may be encrypted for a key that is lost.</summary>
    public IEnumerable<V1KvSnapshot> LastReadable(BackupKeys keys) => new[] { Scheduled, Upgrades, Copies }
        .Select(group => BackupCondition.FindNewest(group.Where(each => !keys.Lack(BackupKeys.RecipientsOf(each)))))
        .OfType<V1KvSnapshot>();

    /// <param name="runs">The coming runs of the schedule. The times in the result assume that they succeed.</param>
    public KvOldKeyStatus[]? FindOldKeys(SnapshotScheduleSpec spec, BackupKeys keys, IEnumerable<DateTime> runs)
    {
        var coming = new Lazy<DateTime[]>(() => [.. runs.Take(spec.Retention?.KeepLast ?? 1)]);
        DateTime? ExpiryOf(V1KvSnapshot snapshot) =>
            new[] { Scheduled, spec.CopyTo is null ? [] : Copies }.FirstOrDefault(each => each.Contains(snapshot))
                is { } group ? Retention.ExpiryOf(snapshot, group, spec.Retention, coming.Value) : null;
        return keys.FindOld(
            All.Where(each => each.Status?.Phase == SnapshotReport.Done && each.DeletionTimestamp() is null),
            spec.Destination.Encryption?.Recipients ?? [],
            BackupKeys.RecipientsOf,
            ExpiryOf);
    }
}
