using System.Globalization;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>Decides which cluster a snapshot was taken of. A cluster is identified by its ID, name and namespace. Its
/// UID is only a hint, because backup tools change it.</summary>
internal static class SnapshotLineage
{
    public static bool IsOf(V1KvSnapshot snapshot, ClusterLayout layout)
    {
        V1KvCluster cluster = layout.Cluster;
        if (snapshot.Spec.Cluster != cluster.Name() || OtherNamespaceOf(snapshot) is not null)
            return false;
        if (snapshot.GetAnnotation(SnapshotNames.ImportedInto) is { } heir && heir == cluster.Status?.ClusterId)
            return true;
        string? uid = snapshot.GetAnnotation(Names.ClusterUid);
        bool isSameObject = uid is not null
            ? uid == cluster.Uid()
            : snapshot.Status?.Restored != true && snapshot.Status?.StartedAt >= cluster.CreationTimestamp();

        // A recovery from a snapshot or from copied volumes changes the ID, but continues the cluster's history.
        if (snapshot.Status?.ClusterId is { } taken && cluster.Status?.ClusterId is { } id)
            return taken == id || (isSameObject && cluster.Status is not { LastRecovery: null, CopiedAt: null });
        return isSameObject || (uid is not null && WasFormedBy(layout, uid));
    }

    /// <summary>The namespace that the KvSnapshot was copied from; null if it is not a copy.</summary>
    public static string? OtherNamespaceOf(V1KvSnapshot snapshot) =>
        SnapshotRecord.Read(snapshot)?.Namespace is { } origin && origin != snapshot.Namespace() ? origin : null;

    /// <summary>Finds a reason not to delete a KvSnapshot's file. A restored KvSnapshot may be a copy whose original
    /// still needs the file. A matching cluster ID counts only if members are ready, because a copied cluster can show
    /// the original's ID until it gets its own, but never serves with that ID.</summary>
    /// <returns>Null if the file is certainly this KvSnapshot's to delete.</returns>
    public static string? FindProblem(V1KvSnapshot snapshot, ClusterLayout layout)
    {
        if (OtherNamespaceOf(snapshot) is { } origin)
            return $"the KvSnapshot is a copy from the namespace {origin}";
        if (snapshot.Status?.Restored != true)
            return null;
        if (!SnapshotReport.IsWhole(snapshot))
            return "the KvSnapshot was restored, and its file is not verified";
        return IsOf(snapshot, layout) && SnapshotJob.ReadyMembers(layout.Cluster).Count > 0
            ? null
            : "the KvSnapshot was restored, and is not known to be of a cluster that runs in this namespace";
    }

    /// <summary>Whether the cluster was formed by the KvCluster with this UID.</summary>
    public static bool WasFormedBy(ClusterLayout layout, string uid) =>
        ulong.TryParse(layout.Cluster.Status?.ClusterId, NumberStyles.HexNumber, null, out ulong id) &&
        ClusterIds.WasFormedBy(id, layout, uid);
}
