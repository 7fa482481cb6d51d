using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Planning;

namespace Kv.Operator.Snapshots;

/// <summary>Builds and finds pre-upgrade KvSnapshots. Like all snapshots, they outlive their cluster.</summary>
public static class UpgradeSnapshots
{
    public static V1KvSnapshot Build(ClusterLayout layout, ClusterAction.TakeSnapshot take) => new()
    {
        Metadata = new V1ObjectMeta
        {
            Name = take.Name,
            NamespaceProperty = layout.Namespace,
            Labels = new Dictionary<string, string>
            {
                [SnapshotNames.UpgradeLabel] = layout.Name,
                [Names.ManagedBy] = Names.FieldManager,
            },
            Annotations = new Dictionary<string, string>
            {
                [Names.ClusterUid] = layout.Uid,
                [SnapshotNames.AskedAt] = TimeConverter.ToText(take.At.UtcDateTime),
            },
        },
        Spec = new KvSnapshotSpec
        {
            Cluster = layout.Name,
            Destination = KubernetesJson.Clone(layout.UpgradeDestination!),
            Deadline = layout.Spec.Snapshots?.Deadline,
            Resources = layout.Spec.Upgrade?.Resources,
            DeletionPolicy = SnapshotDeletion.Delete,
        },
    };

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
            ? Read(snapshot, layout, asked)
            : null;
    }

    private static ObservedUpgradeSnapshot Read(V1KvSnapshot snapshot, ClusterLayout layout, UpgradeSnapshot asked)
    {
        bool isOurs = snapshot.GetAnnotation(Names.ClusterUid) == layout.Uid &&
            snapshot.GetAnnotation(SnapshotNames.AskedAt) == TimeConverter.ToText(asked.At.UtcDateTime);
        bool isOver = SnapshotReport.IsOver(snapshot) || snapshot.DeletionTimestamp() is not null;
        bool isGood = SnapshotReport.IsGood(snapshot) && snapshot.DeletionTimestamp() is null;
        bool isWaiting =
            snapshot.Status?.Phase == SnapshotReport.Pending || SnapshotReport.TroubleOf(snapshot) is not null;
        return new ObservedUpgradeSnapshot(isOurs)
        {
            Uid = snapshot.Uid(),
            Version = snapshot.ResourceVersion() ?? "",
            IsGood = isGood,
            HasOutdatedDestination = isOurs &&
            SnapshotReport.HasOutdatedDestination(snapshot, layout.UpgradeDestination!),
            EndedAt = isOver ? new DateTimeOffset(Retention.TimeOf(snapshot), TimeSpan.Zero) : null,
            Trouble = (isOver && !isGood) || isWaiting ? snapshot.Status?.Message ?? "It is being deleted." : "",
        };
    }
}
