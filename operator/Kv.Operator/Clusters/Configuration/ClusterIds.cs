using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;

namespace Kv.Operator.Clusters.Configuration;

/// <summary>Checks which KvCluster formed a cluster, by computing the cluster's ID again. etcd derives the ID from the
/// first member's peer URL, which contains the KvCluster's name and namespace, and from the initial cluster token,
/// which is the KvCluster's UID. An ID therefore proves where a cluster was formed.</summary>
internal static class ClusterIds
{
    // The search for the first member's number tries every number up to the counter status.nextMember, within these
    // bounds. The search is needed because that number is not recorded. The lower bound exists because a restored
    // KvCluster may have lost its counter.
    private const int SerialsMin = 64;
    private const int SerialsMax = 1000;

    /// <summary>Whether a KvCluster with this name, namespace and UID formed the cluster with this ID. As in etcd, the
    /// ID is a hash of the first member's peer URL and of a token, which here is the UID. The first member's number and
    /// scheme are not stored, so this method tries the possible values.</summary>
    public static bool WasFormedBy(ulong clusterId, ClusterLayout layout, string uid)
    {
        int lastSerial = Math.Clamp(layout.Cluster.Status?.NextMember ?? 0, SerialsMin, SerialsMax);
        for (int serial = 0; serial <= lastSerial; serial++)
        {
            string address = $"://{layout.HostOf($"{layout.Name}-{serial}")}:{ClusterLayout.PeerPort}";
            if (Derive("http" + address, uid) == clusterId || Derive("https" + address, uid) == clusterId)
                return true;
        }

        return false;
    }

    /// <summary>Computes the ID that etcd gives to a new cluster of one member, from that member's peer URL and the
    /// initial cluster token.</summary>
    [SuppressMessage("Security", "CA5350", Justification = "etcd derives its IDs with SHA-1.")]
    private static ulong Derive(string peerUrl, string token)
    {
        byte[] member = SHA1.HashData(Encoding.UTF8.GetBytes(peerUrl + token));
        return BinaryPrimitives.ReadUInt64BigEndian(SHA1.HashData(member.AsSpan(0, sizeof(ulong))));
    }
}
