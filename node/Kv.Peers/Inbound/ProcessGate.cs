using Kv.Grpc;
using Kv.Peers.Outbound;
using Kv.Primitives;
using Kv.Raft;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Kv.Peers.Inbound;

/// <summary>Admits a peer request that carries a member ID only if it comes from that member's process; see
/// <see cref="ProcessClaims"/>. It protects against accidents, not attacks: the process IDs are not secret.</summary>
/// <remarks>A copy of a data directory has the member's ID, and Raft loses writes if it listens to both processes. So
/// each process sends a random process ID with its requests, and the real member is the process that answers at the
/// member's peer URL. The receiver of a request starts the check. If the process ID is the one already admitted for
/// that member, the request passes. If the admitted process still has an open stream, any other is refused. Otherwise
/// <see cref="ProcessLookup"/> sends <c>GET /members</c> to the member's peer URLs, and compares the process ID in the
/// response. If no URL answers in time, it asks the other members which process they have confirmed. In Kubernetes, a
/// sender whose pod name matches the URL may be admitted without a lookup, because DNS lags behind a restart. When a
/// new process is admitted, <see cref="ProcessGuard"/> aborts the requests of the previous one. A refused sender gets
/// status 409 and keeps retrying. Nothing is stored on disk: a restarted sender has a new process ID, and a restarted
/// receiver confirms its peers again. etcd sends no process ID, so two etcd processes look the same.</remarks>
internal sealed class ProcessGate(IPeerMember member, PeerTransport transport, ILogger log)
{
    /// <summary>Answers with <paramref name="route"/>, or refuses the request.</summary>
    public async ValueTask<PlainResponse?> PassAsync(
        PlainHttpCall call, Func<PlainHttpCall, ValueTask<PlainResponse?>> route)
    {
        string process = call.RequestHeaders[PeerHeaders.Process].ToString();
        if (process != ProcessClaims.Anonymous)
            Identify(call);
        if (!transport.Options.VerifiesProcesses || FindSender(call) is not { } from)
            return await route(call);

        PeerScope peer = transport.FindClaimed(from, out bool isListed);
        Action abort = call.Abort;
        string pod = call.RequestHeaders[PeerHeaders.Pod].ToString();
        bool isEtcd = call.RequestHeaders.UserAgent.ToString().StartsWith("Go-http-client", StringComparison.Ordinal);
        Task<string?> LookUpAsync() =>
            new ProcessLookup(peer, process, isListed, transport.Peers).RunAsync(pod, isEtcd);
        if (await peer.Guard.EnterAsync(process, abort, LookUpAsync, call.CancellationToken) is { } cause)
            return Refuse(call, peer, cause);
        try
        {
            return await route(call);
        }
        finally
        {
            peer.Guard.Leave(abort);
        }
    }

    // Only senders with a process ID get these headers, so an etcd peer gets the same responses as from another etcd.
    private void Identify(PlainHttpCall call)
    {
        call.ResponseHeaders[PeerHeaders.From] = member.Id.ToString();
        call.ResponseHeaders[PeerHeaders.Process] = transport.Process;
        if (transport.Options.Pod.Length > 0)
            call.ResponseHeaders[PeerHeaders.Pod] = transport.Options.Pod;
        if (call.Path == "/members")
        {
            call.ResponseHeaders[PeerHeaders.ConfirmedProcesses] = PeerHeaders.ToText(
                transport.Peers.Select(peer => (peer.Id, peer.Guard.Confirmed)));
        }
    }

    // Returns null for other clusters and for removed members, because the routes refuse those with their own errors.
    private NodeId? FindSender(PlainHttpCall call)
    {
        string text = call.Path.StartsWith(PeerStreamHandler.Prefix, StringComparison.Ordinal)
            ? call.Path[(call.Path.LastIndexOf('/') + 1)..]
            : call.RequestHeaders[PeerHeaders.From].ToString();
        bool isClaim = PeerHeaders.TryParseId(text, out NodeId from)
            && call.RequestHeaders[PeerHeaders.ClusterId] == PeerHeaders.ToText(member.ClusterId)
            && !member.IsRemoved(from);
        return isClaim ? from : null;
    }

    // Not 403 or 410, which would tell the sender that the member was removed.
    private PlainResponse Refuse(PlainHttpCall call, PeerScope peer, string cause)
    {
        transport.Options.Observer.OnProcessRefused(peer.Id);
        if (peer.RefusalLog.TryPass())
            PeerLog.RefusedProcess(log, member.Id, peer.Id, call.RemoteEndPoint?.ToString() ?? "", cause);
        return PlainResponse.Refuse(StatusCodes.Status409Conflict, $"refused as a possible copy of {peer.Id}: {cause}")
            .With(PeerHeaders.ClusterId, PeerHeaders.ToText(member.ClusterId))
            .With(PeerHeaders.Version, member.Versions.Server);
    }
}
