using System.Globalization;
using System.Net.Http.Headers;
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

    /// <summary>The random ID of the sending process; see <see cref="ProcessClaims"/>. The response to a request with
    /// this header has it too, together with <see cref="From"/>. etcd ignores it.</summary>
    public const string Process = "X-Process-Id";

    /// <summary>The sender's <see cref="PodName"/>, if it has one.</summary>
    public const string Pod = "X-Pod-Name";

    /// <summary>In the response to <c>GET /members</c>: the process confirmed for each member, as
    /// <c>MEMBER=PROCESS,...</c>.</summary>
    public const string ConfirmedProcesses = "X-Confirmed-Processes";

    /// <summary>Sent with a forwarded TimeToLive: the read index that the follower has obtained for it, in hexadecimal.
    /// etcd neither sends nor reads it.</summary>
    public const string ReadIndex = "X-Read-Index";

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

    /// <summary>Returns 0 if the request has no valid <see cref="ReadIndex"/>.</summary>
    public static ulong ReadIndexOf(IHeaderDictionary headers) =>
        TryParseId(headers[ReadIndex].ToString(), out NodeId number) ? number.Value : 0;

    public static string ToText(ulong id) => id.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>The value of a response header; empty if it is missing.</summary>
    public static string Read(HttpResponseMessage response, string name) =>
        response.Headers.NonValidated.TryGetValues(name, out HeaderStringValues values) ? values.ToString() : "";

    public static string ToText(IEnumerable<(NodeId Member, string? Process)> confirmed) => string.Join(
        ',', confirmed.Where(each => each.Process is not null).Select(each => $"{each.Member}={each.Process}"));

    /// <summary>Parses <see cref="ConfirmedProcesses"/>, and skips malformed items.</summary>
    public static Dictionary<NodeId, string> ParseConfirmed(string text)
    {
        var confirmed = new Dictionary<NodeId, string>();
        foreach (string item in text.Split(',', StringSplitOptions.TrimEntries))
        {
            if (item.Split('=') is [string member, string process] && TryParseId(member, out NodeId id))
                confirmed[id] = process;
        }

        return confirmed;
    }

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
