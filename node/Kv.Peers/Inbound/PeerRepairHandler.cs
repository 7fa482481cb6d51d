using System.Buffers;
using System.Globalization;
using Kv.Grpc;
using Kv.Peers.Outbound;
using Kv.Primitives;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Microsoft.AspNetCore.Http;

namespace Kv.Peers.Inbound;

/// <summary>Handles the requests with which members find and repair damage.
/// <code>
/// POST /members/check[?revision=N]    204 if this member is sound, 503 if it is damaged
/// GET  /members/states                hashes of the state at recent applied indexes
/// POST /members/barrier?member=ID     commits an entry without that member, and returns its index; errors as below
/// GET  /members/database?member=ID    the database file; 409 or 503 to try again, and any other error is final
/// </code></summary>
internal sealed class PeerRepairHandler(IPeerMember member, PeerTransport transport, IPeerRepairs repairs)
{
    public const string CheckPath = "/members/check";
    public const string StatesPath = "/members/states";
    public const string BarrierPath = "/members/barrier";
    public const string DatabasePath = "/members/database";

    private const int PieceBytes = 256 * 1024;

    private readonly ConcurrencyLimit _transfers = new(1);
    private readonly ConcurrencyLimit _barriers = new(4);

    public async ValueTask<PlainResponse> CheckAsync(PlainHttpCall call)
    {
        if (!HttpMethods.IsPost(call.Method))
            return PeerHttpHandler.OnlyPost();
        if (RefuseOtherCluster(call) is { } refusal)
            return refusal;
        string? text = call.Query("revision");
        long? revision = long.TryParse(text, NumberStyles.None, null, out long number) ? number : null;
        if (text is not null && revision is null)
            return PlainResponse.Refuse(StatusCodes.Status400BadRequest, "the revision is not a number");
        return await repairs.CheckAsync(revision, call.CancellationToken) ? PeerHttpHandler.NoContent() : Damaged();
    }

    public PlainResponse ReportStates(PlainHttpCall call)
    {
        if (!HttpMethods.IsGet(call.Method))
            return PlainResponse.OnlyGet();
        if (RefuseOtherCluster(call) is { } refusal)
            return refusal;
        StateReport report = repairs.ReportStates();
        if (call.Query("rights") != "true")
            report = report.WithoutRights();
        return new PlainResponse(StatusCodes.Status200OK, "application/octet-stream", report.Encode());
    }

    public async ValueTask<PlainResponse> CommitBarrierAsync(PlainHttpCall call)
    {
        if (!HttpMethods.IsPost(call.Method))
            return PeerHttpHandler.OnlyPost();
        _ = PeerHeaders.TryParseId(call.Query("member").ToString(), out NodeId asker);
        if ((RefuseOtherCluster(call) ?? Refuse(asker)) is { } refusal)
            return refusal;
        if (!RepairProtocol.CanCommitWithout(asker.Value, member.Members))
            return PlainResponse.Refuse(StatusCodes.Status412PreconditionFailed, "every quorum needs this member");
        if (!_barriers.TryTake())
            return PlainResponse.Refuse(StatusCodes.Status409Conflict, "it is helping other members");
        try
        {
            return await repairs.CommitBarrierAsync() is { } index
                ? PlainResponse.Of(StatusCodes.Status200OK, "text/plain", index.ToString(CultureInfo.InvariantCulture))
                : PlainResponse.Refuse(StatusCodes.Status503ServiceUnavailable, "the other members have no quorum");
        }
        finally
        {
            _barriers.Return();
        }
    }

    /// <summary>Returns null if the file was sent.</summary>
    public async ValueTask<PlainResponse?> SendDatabaseAsync(PlainHttpCall call)
    {
        if (!HttpMethods.IsGet(call.Method))
            return PlainResponse.OnlyGet();
        _ = PeerHeaders.TryParseId(call.Query("member").ToString(), out NodeId asker);
        if ((RefuseOtherCluster(call) ?? Refuse(asker)) is { } refusal)
            return refusal;
        if (!_transfers.TryTake())
            return PlainResponse.Refuse(StatusCodes.Status409Conflict, "it is sending its database to another member");
        try
        {
            using StoreSnapshot? database = await repairs.OpenDatabaseAsync(asker);
            if (database is null)
                return Damaged();
            await SendAsync(call, database);
            return null;
        }
        finally
        {
            _transfers.Return();
        }
    }

    // A member under repair does not listen, so its process cannot be confirmed at its peer URL. Instead, the request
    // is refused while a process with that member ID is connected. That keeps the database from a copy of a running
    // member.
    private PlainResponse? Refuse(NodeId asker) =>
        member.IsRemoved(asker)
            ? PlainResponse.Refuse(StatusCodes.Status410Gone, "the member has been removed from the cluster")
        : asker == member.Id
            ? PlainResponse.Refuse(StatusCodes.Status412PreconditionFailed, "it has the same member ID")
        : member.Members.All(each => each.Id != asker.Value)
            ? PlainResponse.Refuse(StatusCodes.Status409Conflict, "it does not know the member")
        : transport.IsConnected(asker, TimeSpan.Zero)
            ? PlainResponse.Refuse(StatusCodes.Status409Conflict, "a process of the member is still connected")
        : null;

    private PlainResponse? RefuseOtherCluster(PlainHttpCall call) =>
        call.RequestHeaders[PeerHeaders.ClusterId] == PeerHeaders.ToText(member.ClusterId)
            ? null
            : PlainResponse.Refuse(StatusCodes.Status412PreconditionFailed, PeerHeaders.ClusterMismatch);

    private async Task SendAsync(PlainHttpCall call, StoreSnapshot database)
    {
        call.StatusCode = StatusCodes.Status200OK;
        call.ResponseHeaders.ContentType = "application/octet-stream";
        call.ResponseHeaders.ContentLength = database.Bytes;
        using var stalled = new LinkedTimeout(transport.Options.Time, call.CancellationToken);
        byte[] piece = ArrayPool<byte>.Shared.Rent(PieceBytes);
        try
        {
            for (long offset = 0; offset < database.Bytes;)
            {
                int length = database.Read(offset, piece);
                stalled.CancelAfter(transport.Options.SnapshotStallTimeout);
                await call.ResponseBody.WriteAsync(piece.AsMemory(0, length), stalled.Token);
                stalled.Token.ThrowIfCancellationRequested();
                offset += length;
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(piece);
        }
    }

    private static PlainResponse Damaged() =>
        PlainResponse.Refuse(StatusCodes.Status503ServiceUnavailable, "its database is damaged");
}
