using Kv.Grpc;
using Kv.Peers.Outbound;
using Kv.Peers.Wire;
using Kv.Primitives;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Kv.Peers.Inbound;

/// <summary>Routes requests on peer URLs. Paths, checks and responses match etcd's.
/// <code>
/// POST /raft                        one Raft message
/// GET  /raft/stream/msgapp/ID       the stream of entries to peer ID
/// GET  /raft/stream/message/ID      the stream of all other messages
/// POST /raft/snapshot               a snapshot message followed by the page file
///      /raft/probing                liveness and the current time
/// GET  /members                     the member list, and the confirmed processes
/// POST /members/promote/ID          promote a learner
/// GET  /members/hashkv              the hash of the store
/// POST /leases, /leases/internal    renew a lease, query its TTL
/// POST /leases/batch                renew several leases; etcd lacks it
/// GET  /downgrade/enabled, /version
/// </code>
/// <see cref="PeerRepairHandler"/> has four more, which etcd lacks.</summary>
internal sealed class PeerHttpHandler
{
    private readonly ProcessGate _gate;
    private readonly PeerStreamHandler _streams;
    private readonly PeerMessageHandler _messages;
    private readonly PeerSnapshotHandler _snapshots;
    private readonly PeerMemberHandler _members;
    private readonly PeerLeaseHandler _leases;
    private readonly PeerRepairHandler? _repairs;

    public PeerHttpHandler(
        IPeerMember member, PeerTransport transport, ISnapshotSink snapshots, IPeerRepairs? repairs, ILogger log)
    {
        var handshake = new Handshake(member, transport, log);
        _gate = new ProcessGate(member, transport, log);
        _streams = new PeerStreamHandler(member, transport, handshake, log);
        _messages = new PeerMessageHandler(member, transport, handshake);
        _snapshots = new PeerSnapshotHandler(member, transport, snapshots, handshake, log);
        _members = new PeerMemberHandler(member, transport.Options.Time);
        _leases = new PeerLeaseHandler(member);
        _repairs = repairs is null ? null : new PeerRepairHandler(member, transport, repairs);
    }

    public static PlainResponse OnlyPost() =>
        PlainResponse.Refuse(StatusCodes.Status405MethodNotAllowed, "Method Not Allowed").With("Allow", "POST");

    public static PlainResponse NoContent() => new(StatusCodes.Status204NoContent, "", default);

    public static void WriteHead(PlainHttpCall call, PlainResponse answer)
    {
        call.StatusCode = answer.Status;
        if (answer.ContentType.Length > 0)
            call.ResponseHeaders.ContentType = answer.ContentType;
        foreach ((string name, string value) in answer.Headers)
            call.ResponseHeaders[name] = value;
    }

    public async ValueTask AnswerAsync(PlainHttpCall call)
    {
        PlainResponse? answer;
        try
        {
            answer = await _gate.PassAsync(call, FindAnswerAsync);
        }
        catch (OperationCanceledException)
        {
            call.Abort(); // the peer disconnected or timed out
            return;
        }

        if (answer is null)
            return;
        WriteHead(call, answer);
        if (answer.Status == StatusCodes.Status204NoContent)
            return;
        call.ResponseHeaders.ContentLength = answer.Body.Length;
        if (!HttpMethods.IsHead(call.Method))
            await call.ResponseBody.WriteAsync(answer.Body, call.CancellationToken);
    }

    /// <summary>Returns null if the request has already been answered.</summary>
    private async ValueTask<PlainResponse?> FindAnswerAsync(PlainHttpCall call)
    {
        return call.Path switch
        {
            "/raft" => await _messages.AnswerAsync(call),
            "/raft/snapshot" => await _snapshots.AnswerAsync(call),
            "/raft/probing" => _members.Probe(),
            "/raft/stream" => Redirect(call, PeerStreamHandler.Prefix),
            "/members" => _members.List(call),
            "/members/hashkv" => await _members.HashAsync(call),
            PeerRepairHandler.CheckPath when _repairs is not null => await _repairs.CheckAsync(call),
            PeerRepairHandler.StatesPath when _repairs is not null => _repairs.ReportStates(call),
            PeerRepairHandler.BarrierPath when _repairs is not null => await _repairs.CommitBarrierAsync(call),
            PeerRepairHandler.DatabasePath when _repairs is not null => await _repairs.SendDatabaseAsync(call),
            "/leases" => await _leases.KeepAliveAsync(call),
            LeaseBatch.Path => await _leases.KeepAllAliveAsync(call),
            "/leases/internal" => await _leases.TimeToLiveAsync(call),
            "/downgrade/enabled" => await _members.IsDowngradeEnabledAsync(call),
            "/version" => _members.Version(call),
            var path when path.StartsWith(PeerStreamHandler.Prefix, StringComparison.Ordinal) =>
                await _streams.AnswerAsync(call),
            var path when path.StartsWith(PeerMemberHandler.PromotePrefix, StringComparison.Ordinal) =>
                await _members.PromoteAsync(call),
            _ => PlainResponse.NotFound(),
        };
    }

    // Redirects to the path with a trailing slash, as Go's HTTP server does.
    private static PlainResponse Redirect(PlainHttpCall call, string to)
    {
        bool isRead = HttpMethods.IsGet(call.Method) || HttpMethods.IsHead(call.Method);
        return (isRead
            ? PlainResponse.Of(
                StatusCodes.Status307TemporaryRedirect,
                "text/html; charset=utf-8",
                $"<a href=\"{to}\">Temporary Redirect</a>.\n\n")
            : new PlainResponse(StatusCodes.Status307TemporaryRedirect, "", default)).With("Location", to);
    }
}
