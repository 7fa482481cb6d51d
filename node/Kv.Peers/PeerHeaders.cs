using System.Globalization;
using Kv.Primitives;
using Kv.Raft;
using Microsoft.AspNetCore.Http;

namespace Kv.Peers;

/// <summary>The HTTP headers that peers use to check each other's identity, cluster and version.</summary>
internal static class PeerHeaders
{
    public const string ClusterId = "X-Etcd-Cluster-Id";
    public const string From = "X-Server-From";
    public const string To = "X-Raft-To";
    public const string Version = "X-Server-Version";
    public const string MinClusterVersion = "X-Min-Cluster-Version";
    public const string PeerUrls = "X-Peerurls";

    /// <summary>Sent with <c>GET /version</c>. A member echoes this header if it uses the learner limit stored in an
    /// add-learner entry. etcd does not.</summary>
    public const string LearnerLimit = "X-Learner-Limit";

    /// <summary>The oldest cluster version that this server supports.</summary>
    public const string OldestCluster = "3.0.0";

    public const string IncompatibleVersion = "incompatible version";
    public const string ClusterMismatch = "cluster ID mismatch";

    public static bool TryParseId(string text, out NodeId id)
    {
        bool isId = ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong value);
        id = new NodeId(value);
        return isId;
    }

    public static string ToText(ulong id) => id.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>Checks the sender's headers against this member's cluster ID and version.</summary>
    public static PeerCompatibility Check(IHeaderDictionary headers, ulong clusterId, PeerVersion own)
    {
        if (!TryReadVersion(headers, Version, out PeerVersion remote)
            || !TryReadVersion(headers, MinClusterVersion, out PeerVersion oldest))
        {
            return PeerCompatibility.Senseless;
        }

        if (remote < PeerVersion.Oldest || oldest > own)
            return PeerCompatibility.WrongVersion;
        return headers[ClusterId].ToString() == ToText(
            clusterId) ? PeerCompatibility.Fits : PeerCompatibility.WrongCluster;
    }

    private static bool TryReadVersion(IHeaderDictionary headers, string name, out PeerVersion version)
    {
        string text = headers[name].ToString();
        version = PeerVersion.Unreported;
        return text.Length == 0 || PeerVersion.TryParse(text, out version);
    }
}

/// <summary>The result of checking a peer request's headers.</summary>
internal enum PeerCompatibility
{
    Fits,

    /// <summary>One of the two members is too old for the other.</summary>
    WrongVersion,

    WrongCluster,

    /// <summary>A version header cannot be parsed. etcd closes the connection in this case.</summary>
    Senseless,
}
