using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>Decides whether a cluster's spec allows a snapshot's destination. Without this check, the right to create
/// a KvSnapshot would be the right to copy all data to any server.</summary>
internal static class AllowedDestinations
{
    /// <summary>Whether the cluster's spec allows snapshots to the destination. Every claim is allowed until
    /// spec.allowedSnapshotDestinations lists a claim.</summary>
    public static bool Contain(KvClusterSpec cluster, SnapshotDestination destination)
    {
        IList<SnapshotDestination> listed = cluster.AllowedSnapshotDestinations ?? [];
        if (destination.PersistentVolumeClaim is not null && listed.All(each => each.PersistentVolumeClaim is null))
            return true;

        bool isUsedBySpec = IsSameStore(cluster.Snapshots?.Destination, destination) ||
            IsSameStore(cluster.Snapshots?.CopyTo, destination) ||
            IsSameStore(cluster.Upgrade?.Destination, destination);
        return isUsedBySpec || listed.Any(ContainsDestination);

        bool ContainsDestination(SnapshotDestination allowed) =>
            IsSameStore(allowed, destination) &&
            FolderOf(destination).StartsWith(FolderOf(allowed), StringComparison.Ordinal);
    }

    /// <summary>Whether an existing, verified snapshot proves that the cluster was once allowed to use the
    /// destination's bucket or claim. A restored KvSnapshot proves nothing, because its status comes from an
    /// annotation, which the creator of a KvSnapshot can write.</summary>
    public static bool IsProvenBy(V1KvSnapshot existing, ClusterLayout layout, SnapshotDestination destination) =>
        SnapshotReport.IsGood(existing) && existing.Status.Restored != true &&
        IsSameStore(existing.Spec.Destination, destination) && SnapshotLineage.IsOf(existing, layout);

    /// <summary>Returns the public keys for which the cluster's spec encrypts snapshots in the destination's bucket or
    /// claim. A KvSnapshot that is stored there must be encrypted, and only for keys from this set.</summary>
    /// <returns>Null if encryption is not required, because the spec allows unencrypted snapshots there or does not
    /// name that bucket or claim.</returns>
    public static IReadOnlySet<string>? RecipientsFor(KvClusterSpec cluster, SnapshotDestination destination)
    {
        List<SnapshotEncryption?> encryptions =
        [
            .. new[] { cluster.Snapshots?.Destination, cluster.Upgrade?.Destination }
                .Concat(cluster.AllowedSnapshotDestinations ?? [])
                .Where(each => IsSameStore(each, destination)).Select(each => each!.Encryption),
        ];
        if (IsSameStore(cluster.Snapshots?.CopyTo, destination))
            encryptions.Add(cluster.Snapshots!.Destination.Encryption);
        if (encryptions.Count == 0 || encryptions.Contains(null))
            return null;
        return encryptions.SelectMany(each => each!.Recipients).ToHashSet();
    }

    public static string Describe(SnapshotDestination destination) => StoreAccess.Of(destination) switch
    {
        { Root: { } root, Service: var service } => $"{root}{FolderOf(destination)} at {service}",
        { Claim: var claim } => $"/{FolderOf(destination)} on the claim {claim}",
    };

    /// <summary>Returns the destination's path or prefix with a trailing slash, or an empty string for the
    /// root.</summary>
    public static string FolderOf(SnapshotDestination destination)
    {
        string? bucketPrefix = destination.S3?.Prefix ?? destination.Gcs?.Prefix ?? destination.Azure?.Prefix;
        string? folder = (bucketPrefix ?? destination.PersistentVolumeClaim?.Path)?.Trim('/');
        return string.IsNullOrEmpty(folder) ? "" : folder + "/";
    }

    private static bool IsSameStore(SnapshotDestination? allowed, SnapshotDestination destination) =>
        allowed is not null && StoreAccess.Of(allowed).IsSameStore(StoreAccess.Of(destination));
}
