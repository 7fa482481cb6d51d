using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Backups.Destinations;

/// <summary>Chooses the credentials with which a Job reaches a snapshot's existing file. A KvSnapshot's destination is
/// immutable, so the Secret that it names may have been revoked or deleted since. The first of these candidates that
/// has all required keys is chosen:
/// <list type="number">
/// <item>The Secret with which the cluster now writes to the same folder, unless it is known to fail.</item>
/// <item>The KvSnapshot's own Secret.</item>
/// <item>Any other Secret that the cluster's spec names for the same bucket.</item>
/// </list>
/// Credentials are never sent to a bucket or endpoint other than the one that they were configured for.</summary>
internal static class BucketCredentials
{
    /// <summary>Finds credentials that can reach a snapshot's existing file now, because the Secret that the KvSnapshot
    /// names may have been revoked or deleted since the file was written.</summary>
    /// <param name="reader">The spec of a cluster that restores the snapshot, whose Secrets are then candidates too;
    /// null if the file is not read for a restore.</param>
    /// <returns>The KvSnapshot with the chosen credentials, or unchanged if none are usable. The result is only for
    /// building a Job, and must not be saved.</returns>
    public static async Task<V1KvSnapshot> RenewAsync(
        IKubernetesClient client, V1KvSnapshot snapshot, KvClusterSpec? reader, CancellationToken token)
    {
        SnapshotDestination own = snapshot.Spec.Destination;
        var store = StoreAccess.Of(own);

        // Root is the bucket's URL. Without it, the file is on a claim, which needs no credentials.
        if (store.Root is null)
            return snapshot;
        V1KvCluster? cluster = await client.GetAsync<V1KvCluster>(snapshot.Spec.Cluster, snapshot.Namespace(), token);
        KvClusterSpec? spec = cluster?.Spec;
        IEnumerable<SnapshotDestination> successors = WrittenBy(spec)
            .Where(IsSuccessor)
            .OrderBy(each => StoreAccess.Of(each).Secret != store.Secret);
        IEnumerable<SnapshotDestination> candidates =
            successors.Append(own).Concat(NamedBy(spec)).Concat(NamedBy(reader));
        IEnumerable<string?> secretNames =
            candidates.Select(StoreAccess.Of).Where(store.IsSameStore).Select(each => each.Secret).Distinct();
        foreach (string? name in secretNames)
        {
            // A destination without a Secret uses the pod's workload identity, so there are no keys to check.
            if (name is null)
                return WithSecret(snapshot, secret: null);
            V1Secret? secret = await client.GetAsync<V1Secret>(name, snapshot.Namespace(), token);
            if (secret is not null && store.MissingKeys(secret).Count == 0)
                return WithSecret(snapshot, name);
        }

        return snapshot;

        // A successor is a destination with which the cluster now writes to the snapshot's folder, and which is not
        // known to fail. A KvSnapshot with its own service account has no successor.
        bool IsSuccessor(SnapshotDestination current) =>
            snapshot.Spec.ServiceAccountName is null &&
            !IsFailing(cluster!, current) &&
            AllowedDestinations.FolderOf(current) == AllowedDestinations.FolderOf(own);
    }

    /// <summary>Whether this is the destination of the cluster's scheduled snapshots or of their copies, and is known
    /// not to work. Its credentials are then not preferred to a KvSnapshot's own.</summary>
    private static bool IsFailing(V1KvCluster cluster, SnapshotDestination destination)
    {
        SnapshotScheduleSpec? schedule = cluster.Spec.Snapshots;
        if (ReferenceEquals(destination, schedule?.Destination))
            return StoredAccess.IsDestinationFailing(cluster);
        return ReferenceEquals(destination, schedule?.CopyTo) && StoredAccess.IsCopyDestinationFailing(cluster);
    }

    private static IEnumerable<SnapshotDestination> WrittenBy(KvClusterSpec? spec) =>
        new[] { spec?.Snapshots?.Destination, spec?.Snapshots?.CopyTo, spec?.Upgrade?.Destination }
            .OfType<SnapshotDestination>();

    /// <summary>Returns all destinations in a cluster's spec that can supply credentials. An entry of
    /// spec.allowedSnapshotDestinations without a Secret is left out, because such an entry does not imply that a
    /// workload identity exists.</summary>
    private static IEnumerable<SnapshotDestination> NamedBy(KvClusterSpec? spec) => WrittenBy(spec)
        .Concat(new[] { spec?.Archive?.Destination }.OfType<SnapshotDestination>())
        .Concat(spec?.AllowedSnapshotDestinations?.Where(each => StoreAccess.Of(each).Secret is not null) ?? []);

    /// <summary>Returns a copy of the KvSnapshot whose bucket is accessed with the given Secret.</summary>
    /// <param name="secret">The Secret's name; null to use the pod's workload identity.</param>
    private static V1KvSnapshot WithSecret(V1KvSnapshot snapshot, string? secret)
    {
        V1KvSnapshot changed = KubernetesJson.Clone(snapshot);
        changed.Spec.Destination.S3?.CredentialsSecret = secret;
        changed.Spec.Destination.Gcs?.CredentialsSecret = secret;
        changed.Spec.Destination.Azure?.CredentialsSecret = secret;
        return changed;
    }
}
