using Kv.Kubernetes.Json;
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
        return isUsedBySpec || listed.Any(each => Covers(each, destination));
    }

    /// <summary>Whether an existing, verified snapshot proves that the cluster was once allowed to use the
    /// destination's bucket or claim. A restored KvSnapshot proves nothing, because its status comes from an
    /// annotation, which the creator of a KvSnapshot can write.</summary>
    public static bool IsProvenBy(V1KvSnapshot existing, ClusterLayout layout, SnapshotDestination destination) =>
        SnapshotReport.IsGood(existing) && existing.Status.Restored != true &&
        IsSameStore(existing.Spec.Destination, destination) && SnapshotLineage.IsOf(existing, layout);

    /// <summary>Returns the public keys for which a snapshot in the destination may be encrypted. It must be encrypted,
    /// and only for keys from this set. A destination that the spec does not name gets all keys of the spec.</summary>
    /// <returns>Null if encryption is not required, because the spec names that destination without encryption, or
    /// encrypts nothing.</returns>
    public static IReadOnlySet<string>? RecipientsFor(KvClusterSpec cluster, SnapshotDestination destination)
    {
        SnapshotDestination?[] own = [cluster.Snapshots?.Destination, ForUpgrades(cluster)];
        IList<SnapshotDestination> listed = cluster.AllowedSnapshotDestinations ?? [];
        List<SnapshotEncryption?> named =
        [
            .. own.Where(each => IsSameStore(each, destination))
                .Concat(listed.Where(each => Covers(each, destination))).Select(each => each!.Encryption),
        ];
        if (IsSameStore(cluster.Snapshots?.CopyTo, destination))
            named.Add(cluster.Snapshots!.Destination.Encryption);
        if (named.Contains(null))
            return null;

        IEnumerable<SnapshotEncryption?> encryptions = named.Count > 0
            ? named
            : own.Concat(listed).Append(cluster.Archive?.Destination).Select(each => each?.Encryption);
        HashSet<string> recipients = [.. encryptions.SelectMany(each => each?.Recipients ?? [])];
        return recipients.Count > 0 ? recipients : null;
    }

    /// <summary>Returns spec.upgrade.destination, or null if it is not set. Unless it has keys of its own, it gets
    /// those of spec.snapshots, so that an omitted field makes no plain copy.</summary>
    public static SnapshotDestination? ForUpgrades(KvClusterSpec cluster)
    {
        SnapshotDestination? destination = cluster.Upgrade?.Destination;
        if (destination is not { Encryption: null } || cluster.Snapshots?.Destination.Encryption is not { } keys)
            return destination;
        destination = KubernetesJson.Clone(destination);
        destination.Encryption = keys;
        return destination;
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

    private static bool Covers(SnapshotDestination allowed, SnapshotDestination destination) =>
        IsSameStore(allowed, destination) &&
        FolderOf(destination).StartsWith(FolderOf(allowed), StringComparison.Ordinal);

    public static bool IsSameStore(SnapshotDestination? allowed, SnapshotDestination destination) =>
        allowed is not null && StoreAccess.Of(allowed).IsSameStore(StoreAccess.Of(destination));
}
