using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>Detects whether a cluster needs a snapshot for a pending bootstrap or recovery. Such a snapshot must not be
/// deleted.</summary>
internal static class SnapshotUsage
{
    /// <summary>Whether a cluster still has to read this snapshot, either to restore from it or to start from it for
    /// the first time. Retention must not delete such a snapshot.</summary>
    public static bool IsReadBy(V1KvCluster cluster, V1KvSnapshot snapshot)
    {
        string name = snapshot.Name();

        // A recovery replaces the data of an existing cluster. The status names its snapshot once it has begun.
        bool isSourceOfRecovery = cluster.Status?.Recovery?.Snapshot == name;

        // A cluster without an ID has not formed yet. Its spec can name the snapshot to start from either by the
        // KvSnapshot's name or by the file's location.
        bool awaitsBootstrap = cluster.Status?.ClusterId is null && cluster.DeletionTimestamp() is null;
        SnapshotSource? source = awaitsBootstrap ? cluster.Spec.Bootstrap?.FromSnapshot : null;
        return isSourceOfRecovery || source?.Name == name || IsAt(source?.Location, snapshot);
    }

    /// <summary>Lists the names of the snapshots that the namespace's unfinished KvRestores restore from. A KvRestore
    /// with another kind of source contributes null.</summary>
    public static async Task<IEnumerable<string?>> OfRestoresAsync(
        IKubernetesClient client, string? @namespace, CancellationToken cancellationToken) =>
        (await client.ListAsync<V1KvRestore>(@namespace, cancellationToken: cancellationToken))
            .Where(each => each.Status.EndedAt is null).Select(each => each.Spec.From.Snapshot?.Name);

    /// <summary>Whether a location from a cluster's bootstrap settings refers to this KvSnapshot's file.</summary>
    private static bool IsAt(SnapshotLocation? location, V1KvSnapshot snapshot)
    {
        if (location is null)
            return false;
        var access = StoreAccess.Of(location);
        if (access.Claim != snapshot.Spec.Destination.PersistentVolumeClaim?.ClaimName)
            return false;
        if (snapshot.Status?.Location is not { } stored)
            return false;

        // Earlier releases stored the location without escaping it, so both forms are compared.
        string key = StoreAccess.KeyOf(location);
        return stored == access.Root + key || stored == SnapshotStorage.LocationOf(access, key);
    }
}
