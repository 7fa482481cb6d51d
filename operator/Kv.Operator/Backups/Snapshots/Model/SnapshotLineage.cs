using System.Globalization;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>Decides which cluster a snapshot was taken of. A cluster is identified by its cluster ID, name and
/// namespace. The KvCluster's UID is only a hint, because it changes when a backup tool restores the object.</summary>
internal static class SnapshotLineage
{
    /// <summary>Whether a snapshot belongs to this cluster, and not to another cluster that has or had the same name.
    /// The cluster ID decides where it can, because the KvCluster's UID changes when a backup tool restores the
    /// object.</summary>
    public static bool IsOf(V1KvSnapshot snapshot, ClusterLayout layout)
    {
        V1KvCluster cluster = layout.Cluster;
        if (snapshot.Spec.Cluster != cluster.Name() || OtherNamespaceOf(snapshot) is not null)
            return false;
        string? clusterId = cluster.Status?.ClusterId;

        // ImportedInto names the cluster that has found the existing file in its folder, and has taken it over.
        if (clusterId is not null && snapshot.GetAnnotation(SnapshotNames.ImportedInto) == clusterId)
            return true;
        string? uid = snapshot.GetAnnotation(Names.ClusterUid);
        bool isSameObject = uid is null ? HasStartedAfterCreationOf(snapshot, cluster) : uid == cluster.Uid();

        string? idInSnapshot = snapshot.Status?.ClusterId;
        if (idInSnapshot is null || clusterId is null)
        {
            // Without both cluster IDs, only the KvCluster's UID can link the snapshot to the cluster.
            return isSameObject || (uid is not null && WasFormedBy(layout, uid));
        }

        // A recovery from a snapshot or from copied volumes gives the cluster a new ID, but continues its history, so
        // the snapshots with its earlier ID still belong to it.
        bool mayHaveNewId = cluster.Status is not { LastRecovery: null, CopiedAt: null };
        return idInSnapshot == clusterId || (isSameObject && mayHaveNewId);
    }

    /// <summary>Returns the namespace in which the snapshot was taken, if the KvSnapshot object was copied from there
    /// into another namespace. Otherwise the result is null.</summary>
    public static string? OtherNamespaceOf(V1KvSnapshot snapshot) =>
        SnapshotRecord.Read(snapshot)?.Namespace is { } origin && origin != snapshot.Namespace() ? origin : null;

    /// <summary>Finds a reason not to delete a KvSnapshot's file. A KvSnapshot that a backup tool has restored may be a
    /// duplicate of another object that still needs the same file. A matching cluster ID rules that out only if the
    /// cluster has ready members. A cluster that was started from copied volumes can show the original's ID until it
    /// gets its own, but never has ready members with the original's ID.</summary>
    /// <returns>The reason, as a clause; null if the file certainly belongs to this KvSnapshot.</returns>
    public static string? FindProblem(V1KvSnapshot snapshot, ClusterLayout layout)
    {
        if (OtherNamespaceOf(snapshot) is { } origin)
            return $"the KvSnapshot is a copy from the namespace {origin}";
        if (snapshot.Status?.Restored != true)
            return null;

        // A snapshot is whole if its file was stored completely, even if no member has confirmed its hash.
        if (!SnapshotReport.IsWhole(snapshot))
            return "the KvSnapshot was restored, and its file is not verified";
        return IsOf(snapshot, layout) && SnapshotJob.ReadyMembers(layout.Cluster).Count > 0
            ? null
            : "the KvSnapshot was restored, and is not known to be of a cluster that runs in this namespace";
    }

    /// <summary>Whether the cluster's ID shows that the KvCluster object with this UID has started the cluster, and has
    /// not taken it over from an earlier object.</summary>
    public static bool WasFormedBy(ClusterLayout layout, string uid) =>
        ulong.TryParse(layout.Cluster.Status?.ClusterId, NumberStyles.HexNumber, null, out ulong id) &&
        ClusterIds.WasFormedBy(id, layout, uid);

    /// <summary>Whether the snapshot started after the KvCluster object was created. The start time of a restored
    /// KvSnapshot does not count, because it comes from an annotation.</summary>
    private static bool HasStartedAfterCreationOf(V1KvSnapshot snapshot, V1KvCluster cluster) =>
        snapshot.Status?.Restored != true && snapshot.Status?.StartedAt >= cluster.CreationTimestamp();
}
