using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Backups.Destinations;

/// <summary>Chooses the credentials for a file that already exists. A KvSnapshot's destination is immutable, so the
/// Secret that it names may be revoked or gone. The choice is the first Secret that is complete: the one with which the
/// cluster now writes to that folder, the KvSnapshot's own, or another that the spec names for the same bucket.
/// The cluster's comes after the own one while it is known to fail. Credentials never go to another bucket or
/// endpoint.</summary>
internal static class BucketCredentials
{
    /// <param name="reader">The spec of a cluster that restores the snapshot.</param>
    /// <returns>The snapshot with those credentials, to build a Job from. It must not be saved.</returns>
    public static async Task<V1KvSnapshot> RenewAsync(
        IKubernetesClient client, V1KvSnapshot snapshot, KvClusterSpec? reader, CancellationToken token)
    {
        SnapshotDestination own = snapshot.Spec.Destination;
        var store = StoreAccess.Of(own);
        if (store.Root is null)
            return snapshot;
        V1KvCluster? cluster = await client.GetAsync<V1KvCluster>(snapshot.Spec.Cluster, snapshot.Namespace(), token);
        KvClusterSpec? spec = cluster?.Spec;
        IEnumerable<SnapshotDestination> successors = WrittenBy(spec)
            .Where(each => snapshot.Spec.ServiceAccountName is null && !IsFailing(cluster!, each) &&
                AllowedDestinations.FolderOf(each) == AllowedDestinations.FolderOf(own))
            .OrderBy(each => StoreAccess.Of(each).Secret != store.Secret);
        IEnumerable<string?> names = successors.Append(own).Concat(NamedBy(spec)).Concat(NamedBy(reader))
            .Select(StoreAccess.Of).Where(store.IsSameStore).Select(each => each.Secret).Distinct();
        foreach (string? name in names)
        {
            if (name is null || (await client.GetAsync<V1Secret>(name, snapshot.Namespace(), token) is { } secret &&
                store.MissingKeys(secret).Count == 0))
            {
                return With(snapshot, name);
            }
        }

        return snapshot;
    }

    // The access test alone also fails for credentials that merely may not delete.
    private static bool IsFailing(V1KvCluster cluster, SnapshotDestination destination)
    {
        bool Fails(SnapshotDestination? tested, string access, string result) =>
            ReferenceEquals(tested, destination) && StatusWriter.ConditionOf(cluster, access)?.Status == "False" &&
            StatusWriter.ConditionOf(cluster, result)?.Status != "True";
        SnapshotScheduleSpec? spec = cluster.Spec.Snapshots;
        return Fails(spec?.Destination, DestinationConditions.DestinationReady, DestinationConditions.BackupReady) ||
            Fails(spec?.CopyTo, DestinationConditions.CopyDestinationReady, DestinationConditions.CopyReady);
    }

    private static IEnumerable<SnapshotDestination> WrittenBy(KvClusterSpec? spec) =>
        new[] { spec?.Snapshots?.Destination, spec?.Snapshots?.CopyTo, spec?.Upgrade?.Destination }
            .OfType<SnapshotDestination>();

    // An allowed destination without a Secret does not imply a workload identity.
    private static IEnumerable<SnapshotDestination> NamedBy(KvClusterSpec? spec) => WrittenBy(spec)
        .Concat(new[] { spec?.Archive?.Destination }.OfType<SnapshotDestination>())
        .Concat(spec?.AllowedSnapshotDestinations?.Where(each => StoreAccess.Of(each).Secret is not null) ?? []);

    private static V1KvSnapshot With(V1KvSnapshot snapshot, string? secret)
    {
        V1KvSnapshot changed = KubernetesJson.Clone(snapshot);
        changed.Spec.Destination.S3?.CredentialsSecret = secret;
        changed.Spec.Destination.Gcs?.CredentialsSecret = secret;
        changed.Spec.Destination.Azure?.CredentialsSecret = secret;
        return changed;
    }
}
