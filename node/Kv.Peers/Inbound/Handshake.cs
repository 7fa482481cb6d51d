using Kv.Grpc;
using Kv.Peers.Outbound;
using Kv.Primitives;
using Kv.Raft;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Kv.Peers.Inbound;

/// <summary>The first check on every Raft request: the sender must be in this cluster and run a compatible version.
/// </summary>
internal sealed class Handshake(IPeerMember member, PeerTransport transport, ILogger log)
{
    /// <summary>Returns false if the request is rejected. If a version cannot be parsed, it closes the connection
    /// instead of returning an error response, as etcd does.</summary>
    public bool TryPass(PlainHttpCall call, out PlainResponse? refusal)
    {
        IHeaderDictionary headers = call.RequestHeaders;
        refusal = null;
        bool isParsed = PeerVersion.TryParse(member.Versions.Server, out PeerVersion own);
        Invariant.Require(isParsed);
        string from = headers[PeerHeaders.From].ToString();
        switch (PeerHeaders.Check(headers, member.ClusterId, own))
        {
            case PeerCompatibility.Fits:
                return true;
            case PeerCompatibility.WrongVersion:
                PeerLog.RejectedVersion(log, member.Id, from, headers[PeerHeaders.Version].ToString());
                refusal = Refuse(PeerHeaders.IncompatibleVersion);
                return false;
            case PeerCompatibility.WrongCluster:
                PeerLog.RejectedCluster(
                    log,
                    member.Id,
                    PeerHeaders.ToText(member.ClusterId),
                    from,
                    headers[PeerHeaders.ClusterId].ToString());
                refusal = Refuse(PeerHeaders.ClusterMismatch);
                return false;
            default:
                call.Abort();
                return false;
        }
    }

    /// <summary>Registers an unknown sender's URLs so that this member can reply to it.</summary>
    public void RegisterSender(PlainHttpCall call)
    {
        if (PeerHeaders.TryParseId(call.RequestHeaders[PeerHeaders.From].ToString(), out NodeId from))
            RegisterSender(call, from);
    }

    public void RegisterSender(PlainHttpCall call, NodeId from)
    {
        string urls = call.RequestHeaders[PeerHeaders.PeerUrls].ToString();
        if (urls.Length > 0)
            transport.AddRemote(from, urls.Split(','));
    }

    private static PlainResponse Refuse(string text) =>
        PlainResponse.Refuse(StatusCodes.Status412PreconditionFailed, text);
}
