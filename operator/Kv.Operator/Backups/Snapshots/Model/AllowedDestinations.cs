using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Backups.Snapshots.Model;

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
            IsSameStore(cluster.Snapshots?.CopyTo, destination) ||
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

    /// <summary>The keys for which the cluster's spec encrypts snapshots in this store. A KvSnapshot may use no others,
    /// and may not be plain. Null if the spec also allows plain snapshots there.</summary>
    public static IReadOnlySet<string>? RecipientsFor(KvClusterSpec cluster, SnapshotDestination destination)
    {
        List<SnapshotEncryption?> uses =
        [
            .. new[] { cluster.Snapshots?.Destination, cluster.Upgrade?.Destination }
                .Concat(cluster.AllowedSnapshotDestinations ?? [])
                .Where(each => IsSameStore(each, destination)).Select(each => each!.Encryption),
        ];
        if (IsSameStore(cluster.Snapshots?.CopyTo, destination))
            uses.Add(cluster.Snapshots!.Destination.Encryption);
        return uses.Count == 0 || uses.Contains(null) ? null : uses.SelectMany(each => each!.Recipients).ToHashSet();
    }

    public static string Describe(SnapshotDestination destination) => StoreAccess.Of(destination) switch
    {
        { Root: { } root, Service: var service } => $"{root}{FolderOf(destination)} at {service}",
        { Claim: var claim } => $"/{FolderOf(destination)} on the claim {claim}",
    };

    /// <summary>The path or prefix with a trailing slash; empty for the root.</summary>
    public static string FolderOf(SnapshotDestination destination) =>
        (destination.S3?.Prefix ?? destination.Gcs?.Prefix ?? destination.Azure?.Prefix ??
            destination.PersistentVolumeClaim?.Path)?.Trim('/') is { Length: > 0 } folder
            ? folder + "/"
            : "";

    private static bool IsSameStore(SnapshotDestination? allowed, SnapshotDestination destination) =>
        allowed is not null && StoreAccess.Of(allowed).IsSameStore(StoreAccess.Of(destination));
}
