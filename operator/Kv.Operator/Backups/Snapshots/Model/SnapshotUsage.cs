using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.ApiCalls;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>Detects whether a cluster needs a snapshot for a pending bootstrap or recovery. Such a snapshot must not be
/// deleted.</summary>
internal static class SnapshotUsage
{
    public static bool IsReadBy(V1KvCluster cluster, V1KvSnapshot snapshot)
    {
        string name = snapshot.Name();
        bool isRecovered = cluster.Status?.Recovery?.Snapshot == name ||
            RecoveryRequest.Read(cluster.GetAnnotation(Names.Recover))?.From.Snapshot?.Name == name;
        bool isToForm = cluster.Status?.ClusterId is null && cluster.DeletionTimestamp() is null;
        SnapshotSource? source = isToForm ? cluster.Spec.Bootstrap?.FromSnapshot : null;
        return isRecovered || source?.Name == name || IsAt(source?.Location, snapshot);
    }

    /// <summary>The names of the snapshots that unfinished KvRestores name.</summary>
    public static async Task<IEnumerable<string?>> OfRestoresAsync(
        IKubernetesClient client, string? @namespace, CancellationToken cancellationToken) =>
        (await RestoreList.ListAsync(client, @namespace, cancellationToken))
            .Where(each => each.Status.EndedAt is null).Select(each => each.Spec.From.Snapshot?.Name);

    /// <summary>Whether an explicit location refers to this KvSnapshot's file.</summary>
    private static bool IsAt(SnapshotLocation? location, V1KvSnapshot snapshot) =>
        location is not null && StoreAccess.Of(location) is var access &&
        access.Claim == snapshot.Spec.Destination.PersistentVolumeClaim?.ClaimName &&
        snapshot.Status?.Location is { } stored && StoreAccess.KeyOf(location) is var key &&
        (stored == access.Root + key || stored == SnapshotStorage.LocationOf(access, key));
}
