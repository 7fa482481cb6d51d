using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;

namespace Kv.Operator.Clusters.Configuration;

/// <summary>etcd derives a cluster's ID from the first member's peer URL, which has the name and namespace, and from
/// the token, which is the UID of the KvCluster. An ID therefore proves where a cluster was formed.</summary>
internal static class ClusterIds
{
    // The first member's number is not recorded, and a restored KvCluster may have lost its counter.
    private const int SerialsMin = 64;
    private const int SerialsMax = 1000;

    /// <summary>Whether a KvCluster with this name, namespace and UID formed the cluster with this ID.</summary>
    public static bool WasFormedBy(ulong clusterId, ClusterLayout layout, string uid) =>
        Enumerable.Range(0, Math.Clamp(layout.Cluster.Status?.NextMember ?? 0, SerialsMin, SerialsMax) + 1)
            .Select(serial => $"://{layout.HostOf($"{layout.Name}-{serial}")}:{ClusterLayout.PeerPort}")
            .Any(address => Derive("http" + address, uid) == clusterId || Derive("https" + address, uid) == clusterId);

    [SuppressMessage("Security", "CA5350", Justification = "etcd derives its IDs with SHA-1.")]
    private static ulong Derive(string peerUrl, string token)
    {
        byte[] member = SHA1.HashData(Encoding.UTF8.GetBytes(peerUrl + token));
        return BinaryPrimitives.ReadUInt64BigEndian(SHA1.HashData(member.AsSpan(0, sizeof(ulong))));
    }
}
