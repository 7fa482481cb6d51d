using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>Builds and finds the KvSnapshots that precede an upgrade or hibernation. Like all snapshots, they outlive
/// their cluster.</summary>
public static class UpgradeSnapshots
{
    public static V1KvSnapshot Build(ClusterLayout layout, ClusterAction.TakeSnapshot take) =>
        Build(layout, take.Name, take.At, SnapshotNames.UpgradeLabel, layout.UpgradeDestination!);

    /// <summary>It counts as a run of the schedule, so it does not push pre-upgrade snapshots out of retention.
    /// </summary>
    public static V1KvSnapshot Build(ClusterLayout layout, ClusterAction.TakeLastSnapshot take) =>
        Build(layout, take.Name, take.At, SnapshotNames.ScheduleLabel, layout.HibernationDestination!);

    /// <summary>Reads the snapshot that hibernation is waiting for, if any.</summary>
    public static async Task<ObservedUpgradeSnapshot?> FindLastAsync(
        IKubernetesClient client, ClusterLayout layout, ClusterRecord record, CancellationToken cancellationToken) =>
        record.Hibernation is { Step: HibernationStep.TakingSnapshot } asked &&
        layout.HibernationDestination is { } destination &&
        await client.GetAsync<V1KvSnapshot>(asked.Snapshot, layout.Namespace, cancellationToken) is { } snapshot
            ? Read(snapshot, layout, asked.Since, destination)
            : null;

    /// <summary>Reads the requested snapshot, if an upgrade is waiting for one.</summary>
    /// <exception cref="KubernetesException">The API server rejected the request; retry later.</exception>
    public static async Task<ObservedUpgradeSnapshot?> FindAsync(
        IKubernetesClient client,
        ClusterLayout layout,
        DesiredCluster desired,
        ClusterRecord record,
        CancellationToken cancellationToken)
    {
        bool isAwaited = desired.Upgrade is { TakesSnapshot: true, HasDestination: true };
        if (!isAwaited || record.UpgradeSnapshot is not { Step: UpgradeSnapshotStep.Taking } asked)
            return null;
        return await client.GetAsync<V1KvSnapshot>(asked.Name, layout.Namespace, cancellationToken) is { } snapshot
            ? Read(snapshot, layout, asked.At, layout.UpgradeDestination!)
            : null;
    }

    private static V1KvSnapshot Build(
        ClusterLayout layout, string name, DateTimeOffset at, string label, SnapshotDestination destination)
    {
        return new()
        {
            Metadata = new V1ObjectMeta
            {
                Name = name,
                NamespaceProperty = layout.Namespace,
                Labels = new Dictionary<string, string>
                {
                    [label] = layout.Name,
                    [Names.ManagedBy] = Names.FieldManager,
                },
                Annotations = new Dictionary<string, string>
                {
                    [Names.ClusterUid] = layout.Uid,
                    [SnapshotNames.AskedAt] = TimeConverter.ToText(at.UtcDateTime),
                },
            },
            Spec = new KvSnapshotSpec
            {
                Cluster = layout.Name,
                Destination = KubernetesJson.Clone(destination),
                Deadline = layout.Spec.Snapshots?.Deadline,
                Resources = layout.Spec.Upgrade?.Resources,
                DeletionPolicy = SnapshotDeletion.Delete,
            },
        };
    }

    private static ObservedUpgradeSnapshot Read(
        V1KvSnapshot snapshot, ClusterLayout layout, DateTimeOffset askedAt, SnapshotDestination destination)
    {
        bool isOurs = snapshot.GetAnnotation(Names.ClusterUid) == layout.Uid &&
            snapshot.GetAnnotation(SnapshotNames.AskedAt) == TimeConverter.ToText(askedAt.UtcDateTime);
        bool isOver = SnapshotReport.IsOver(snapshot) || snapshot.DeletionTimestamp() is not null;
        bool isGood = SnapshotReport.IsGood(snapshot) && snapshot.DeletionTimestamp() is null;
        bool isWaiting = snapshot.Status is { Phase: SnapshotReport.Pending } or { JobProblem: not null };
        return new ObservedUpgradeSnapshot(isOurs)
        {
            Uid = snapshot.Uid(),
            Version = snapshot.ResourceVersion() ?? "",
            IsGood = isGood,
            HasOutdatedDestination = isOurs && SnapshotReport.HasOutdatedDestination(snapshot, destination),
            EndedAt = isOver ? new DateTimeOffset(SnapshotReport.TimeOf(snapshot), TimeSpan.Zero) : null,
            Problem = (isOver && !isGood) || isWaiting ? snapshot.Status?.Message ?? "It is being deleted." : "",
            LacksImage = isWaiting && PullError.Reasons.Any(reason =>
                snapshot.Status?.Message?.Contains($"({reason})", StringComparison.Ordinal) == true),
        };
    }
}
