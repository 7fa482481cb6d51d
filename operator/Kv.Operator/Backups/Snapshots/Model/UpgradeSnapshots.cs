using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>Builds and finds the KvSnapshots that precede an upgrade or hibernation. Like all snapshots, they outlive
/// their cluster.</summary>
public static class UpgradeSnapshots
{
    public static V1KvSnapshot Build(ClusterLayout layout, ClusterAction.TakeSnapshot take) =>
        Build(layout, take.Name, take.At, SnapshotNames.UpgradeLabel, DestinationOf(layout));

    /// <summary>Builds the KvSnapshot that is taken before a cluster hibernates. It is labelled as a scheduled
    /// snapshot, so that retention does not delete a pre-upgrade snapshot to make room for it.</summary>
    public static V1KvSnapshot Build(ClusterLayout layout, ClusterAction.TakeLastSnapshot take) =>
        Build(layout, take.Name, take.At, SnapshotNames.ScheduleLabel, layout.HibernationDestination!);

    /// <summary>Reads the KvSnapshot that must finish before the cluster hibernates.</summary>
    /// <returns>Null if hibernation waits for no snapshot, or if the KvSnapshot does not exist.</returns>
    public static async Task<ObservedUpgradeSnapshot?> FindLastAsync(
        IKubernetesClient client, ClusterLayout layout, ClusterRecord record, CancellationToken cancellationToken)
    {
        if (record.Hibernation is not { Step: HibernationStep.TakingSnapshot } asked)
            return null;
        if (layout.HibernationDestination is not { } destination)
            return null;
        V1KvSnapshot? snapshot =
            await client.GetAsync<V1KvSnapshot>(asked.Snapshot, layout.Namespace, cancellationToken);
        return snapshot is null ? null : Read(snapshot, layout, asked.Since, destination);
    }

    /// <summary>Reads the KvSnapshot that must be verified before an upgrade begins.</summary>
    /// <returns>Null if no upgrade waits for a snapshot, or if the KvSnapshot does not exist.</returns>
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
            ? Read(snapshot, layout, asked.At, DestinationOf(layout))
            : null;
    }

    private static SnapshotDestination DestinationOf(ClusterLayout layout) =>
        AllowedDestinations.ForUpgrades(layout.Spec) ?? layout.UpgradeDestination!;

    /// <summary>Builds the KvSnapshot that the operator takes before an upgrade or a hibernation.</summary>
    /// <param name="at">When the operator asked for the snapshot. This time and the KvCluster's UID are stored in
    /// annotations, by which the operator later recognizes the KvSnapshot as the one it asked for.</param>
    /// <param name="label">The key of the label that decides in which group retention counts the snapshot.</param>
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

    /// <summary>Summarizes the KvSnapshot that must precede an upgrade or a hibernation, for the rules that decide
    /// whether to go on, to wait, or to take the snapshot again.</summary>
    /// <param name="askedAt">When the operator asked for the snapshot, according to the cluster's status.</param>
    /// <param name="destination">The destination that the cluster's spec names for the snapshot now.</param>
    private static ObservedUpgradeSnapshot Read(
        V1KvSnapshot snapshot, ClusterLayout layout, DateTimeOffset askedAt, SnapshotDestination destination)
    {
        // A KvSnapshot with the right name may stem from an earlier request, an earlier cluster or a user. It is ours
        // only if its annotations name this KvCluster and this very request.
        bool isOurs = snapshot.GetAnnotation(Names.ClusterUid) == layout.Uid &&
            snapshot.GetAnnotation(SnapshotNames.AskedAt) == TimeConverter.ToText(askedAt.UtcDateTime);

        // A KvSnapshot that is being deleted counts as ended and as not verified, because its file may soon be gone.
        bool isOver = SnapshotReport.IsOver(snapshot) || snapshot.DeletionTimestamp() is not null;
        bool isVerified = SnapshotReport.IsGood(snapshot) && snapshot.DeletionTimestamp() is null;

        // The snapshot waits if a prerequisite is missing, or if its Job has a problem but has not failed yet.
        bool isWaiting = snapshot.Status is { Phase: SnapshotReport.Pending } or { JobProblem: not null };
        bool hasProblem = (isOver && !isVerified) || isWaiting;
        string problem = hasProblem ? snapshot.Status?.Message ?? "The KvSnapshot is being deleted." : "";
        return new ObservedUpgradeSnapshot(isOurs)
        {
            Uid = snapshot.Uid(),
            Version = snapshot.ResourceVersion() ?? "",
            IsGood = isVerified,
            HasOutdatedDestination = isOurs && SnapshotReport.HasOutdatedDestination(snapshot, destination),
            EndedAt = isOver ? new DateTimeOffset(SnapshotReport.TimeOf(snapshot), TimeSpan.Zero) : null,
            Problem = problem,
            LacksImage = isWaiting && snapshot.Status?.JobLacksImage == true,
        };
    }
}
