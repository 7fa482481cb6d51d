using Kv.Operator.Api;
using Kv.Operator.Objects;

namespace Kv.Operator.Snapshots;

/// <summary>Decides whether a cluster's spec allows a snapshot's destination. Without this check, the right to create
/// a KvSnapshot would be the right to copy all data to any server.</summary>
internal static class AllowedDestinations
{
    public static bool Contain(KvClusterSpec cluster, SnapshotDestination destination)
    {
        IList<SnapshotDestination> listed = cluster.AllowedSnapshotDestinations ?? [];
        if (destination.PersistentVolumeClaim is not null && listed.All(each => each.PersistentVolumeClaim is null))
            return true;
        return IsSameStore(cluster.Snapshots?.Destination, destination) ||
            IsSameStore(cluster.Upgrade?.Destination, destination) ||
            listed.Any(each =>
                IsSameStore(each, destination)
                    && FolderOf(destination).StartsWith(FolderOf(each), StringComparison.Ordinal));
    }

    /// <summary>Whether an existing snapshot shows that the cluster was allowed to use the bucket. A restored one does
    /// not, because its status comes from an annotation, which the creator of a KvSnapshot can write.</summary>
    public static bool IsProvenBy(V1KvSnapshot existing, ClusterLayout layout, SnapshotDestination destination) =>
        SnapshotReport.IsGood(existing) && existing.Status.Restored != true &&
        IsSameStore(existing.Spec.Destination, destination) && SnapshotLineage.IsOf(existing, layout);

    public static string Describe(SnapshotDestination destination) => destination.S3 is { } s3
        ? $"s3://{s3.Bucket}/{FolderOf(destination)} at {ServiceOf(s3)}"
        : $"/{FolderOf(destination)} on the claim {destination.PersistentVolumeClaim?.ClaimName}";

    /// <summary>The path or prefix with a trailing slash; empty for the root.</summary>
    public static string FolderOf(SnapshotDestination destination) =>
        (destination.S3?.Prefix ?? destination.PersistentVolumeClaim?.Path)?.Trim('/') is { Length: > 0 } folder
            ? folder + "/"
            : "";

    private static bool IsSameStore(SnapshotDestination? allowed, SnapshotDestination destination) =>
        (allowed, destination) switch
        {
            ({ S3: { } one }, { S3: { } other }) => one.Bucket == other.Bucket &&
                ServiceOf(one).Equals(ServiceOf(other), StringComparison.OrdinalIgnoreCase),
            ({ PersistentVolumeClaim: { } one }, { PersistentVolumeClaim: { } other }) =>
                one.ClaimName == other.ClaimName,
            _ => false,
        };

    // The region counts because another AWS partition can have a bucket of the same name.
    private static string ServiceOf(S3Store store) =>
        store.Endpoint?.TrimEnd('/') ?? $"AWS {store.Region ?? "us-east-1"}";
}
