using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Objects;

namespace Kv.Operator.Snapshots;

/// <summary>Decides which cluster a snapshot was taken of. A cluster is identified by its ID, name and namespace. Its
/// UID is only a hint, because backup tools change it.</summary>
internal static class SnapshotLineage
{
    private const int SerialsMax = 1000;

    public static bool IsOf(V1KvSnapshot snapshot, ClusterLayout layout)
    {
        V1KvCluster cluster = layout.Cluster;
        if (snapshot.Spec.Cluster != cluster.Name() || OtherNamespaceOf(snapshot) is not null)
            return false;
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

    /// <summary>A restored KvSnapshot may be a copy whose original still needs the file. A copied cluster may show the
    /// original's ID until it has its own, but does not serve with it.</summary>
    /// <returns>Null if the file is certainly this KvSnapshot's to delete.</returns>
    public static string? FindDoubt(V1KvSnapshot snapshot, ClusterLayout layout)
    {
        if (OtherNamespaceOf(snapshot) is { } origin)
            return $"the KvSnapshot is a copy from the namespace {origin}";
        if (snapshot.Status?.Restored != true)
            return null;
        if (!SnapshotReport.IsGood(snapshot))
            return "the KvSnapshot was restored, and its file is not verified";
        return IsOf(snapshot, layout) && SnapshotJob.ReadyMembers(layout.Cluster).Count > 0
            ? null
            : "the KvSnapshot was restored, and is not known to be of a cluster that runs in this namespace";
    }

    /// <summary>Whether the cluster was formed by the KvCluster with this UID. etcd derives a cluster's ID from the
    /// first member's peer URL, which has the name and namespace, and from the token, which is the UID.</summary>
    public static bool WasFormedBy(ClusterLayout layout, string uid) =>
        layout.Cluster.Status is { ClusterId: { } id } status &&
        Enumerable.Range(0, Math.Clamp(status.NextMember ?? 0, 0, SerialsMax) + 1)
            .Any(serial => IdOf(layout.PeerUrlOf($"{layout.Name}-{serial}"), uid) == id);

    [SuppressMessage("Security", "CA5350", Justification = "etcd derives its IDs with SHA-1.")]
    private static string IdOf(string peerUrl, string token)
    {
        byte[] member = SHA1.HashData(Encoding.UTF8.GetBytes(peerUrl + token));
        return BinaryPrimitives.ReadUInt64BigEndian(SHA1.HashData(member.AsSpan(0, sizeof(ulong))))
            .ToString("x", CultureInfo.InvariantCulture);
    }
}
