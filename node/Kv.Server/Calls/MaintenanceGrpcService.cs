using System.Security.Cryptography;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Grpc;
using Kv.Raft;
using Kv.Server.Consensus;
using Kv.Server.Leaders;
using Kv.Server.Maintenance;
using Kv.Server.Tokens;
using Kv.Server.Versions;
using Kv.Store;

namespace Kv.Server.Calls;

/// <summary>The Maintenance service.</summary>
internal sealed class MaintenanceGrpcService(
    StoreParts store,
    StoreMaintenance maintenance,
    RequestProposer log,
    DowngradeHandler downgrades,
    Leadership leadership,
    Authorizer authorizer,
    ResponseHeaders headers,
    MemberDescriber member) : Etcdserverpb.Maintenance.MaintenanceBase
{
    private const int SnapshotPieceBytes = 64 * 1024;

    private readonly OneAtATime _hashes = new();
    private readonly OneAtATime _hashesFromMemory = new();

    public override async Task<AlarmResponse> Alarm(AlarmRequest request, ServerCallContext context)
    {
        // An unknown action crashes an etcd 3.7.1 member, and raising an unknown alarm crashes one of 3.5; see
        // docs/concepts/compatibility.md.
        bool isRaising = request.Action == AlarmRequest.Types.AlarmAction.Activate;
        if (!Enum.IsDefined(request.Action) || (isRaising && !Enum.IsDefined(request.Alarm)))
            throw GrpcErrors.ToException(KvError.UnknownAlarmAction);
        bool isReading = request.Action == AlarmRequest.Types.AlarmAction.Get;
        Caller caller = isReading ? authorizer.RequireUser(context) : await authorizer.RequireRootAsync(context);
        (AlarmResponse response, long revision) =
            await new SealHandler(store.Alarms, log).TryChangeAsync(request, caller, context)
            ?? await log.ProposeAsync<AlarmResponse>(new InternalRaftRequest { Alarm = request }, caller);
        response.Header = headers.At(revision);
        return response;
    }

    public override async Task<StatusResponse> Status(StatusRequest request, ServerCallContext context)
    {
        // This needs no login. It shows only what the error of a refused call would show.
        if (authorizer.CheckLogin(context) is { } login)
        {
            await context.WriteResponseHeadersAsync(new() { { LoginCheck.Header, login } });
            return new StatusResponse { IsLearner = member.IsLearner };
        }

        authorizer.RequireUser(context);
        if (context is GrpcCall call && call.TryGetHeader(Seals.Header, out _))
            await context.WriteResponseHeadersAsync(new() { { Seals.Header, store.Alarms.Seal ?? Seals.None } });
        return member.ReadStatus();
    }

    public override async Task<DefragmentResponse> Defragment(DefragmentRequest request, ServerCallContext context)
    {
        await authorizer.RequireRootAsync(context);
        await maintenance.ShrinkAsync(context.Deadline, context.CancellationToken);
        return new DefragmentResponse();
    }

    public override async Task<HashResponse> Hash(HashRequest request, ServerCallContext context)
    {
        await authorizer.RequireRootAsync(context);
        using OneAtATime.Exit exit = await _hashes.EnterAsync(context.CancellationToken);
        uint hash = await maintenance.HashAsync(context.CancellationToken);
        return new HashResponse { Hash = hash, Header = headers.Now() };
    }

    public override async Task<HashKVResponse> HashKV(HashKVRequest request, ServerCallContext context)
    {
        await authorizer.RequireRootAsync(context);
        bool skipsFile = context.RequestHeaders.GetValue(HashHeaders.SkipFileCheck) == "true";
        HashSource source = skipsFile ? HashSource.Memory : HashSource.File;
        OneAtATime queue = skipsFile ? _hashesFromMemory : _hashes;
        using OneAtATime.Exit exit = await queue.EnterAsync(context.CancellationToken);
        KeyValueHash hash = await maintenance.HashKvAsync(request.Revision, source, context.CancellationToken);
        return new HashKVResponse
        {
            Header = headers.Now(),
            Hash = hash.Hash,
            CompactRevision = hash.CompactRevision,
            HashRevision = hash.Revision,
        };
    }

    /// <summary>Streams a point-in-time copy of the page file, followed by its SHA-256. Writes continue meanwhile.
    /// </summary>
    public override async Task Snapshot(
        SnapshotRequest request, IServerStreamWriter<SnapshotResponse> responseStream, ServerCallContext context)
    {
        CallLogin login = authorizer.LoginOf(context);
        await authorizer.RequireRootAsync(context);
        await ((GrpcCall)context).ReserveAsync(2 * SnapshotPieceBytes);
        using SnapshotReader read = await maintenance.BeginSnapshotAsync();
        using var sum = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        context.CancellationToken.ThrowIfCancellationRequested();
        byte[] piece = new byte[SnapshotPieceBytes];
        for (long offset = 0; offset < read.Bytes;)
        {
            await authorizer.RequireRootAsync(login);
            int length = read.Read(offset, piece.AsSpan(0, (int)Math.Min(piece.Length, read.Bytes - offset)));
            sum.AppendData(piece, 0, length);
            offset += length;
            await SendAsync(responseStream, piece.AsMemory(0, length), read.Bytes - offset, context);
        }

        await SendAsync(responseStream, sum.GetHashAndReset(), remaining: 0, context);
        read.OnSent();
    }

    public override async Task<MoveLeaderResponse> MoveLeader(MoveLeaderRequest request, ServerCallContext context)
    {
        await authorizer.RequireRootAsync(context);
        if (!leadership.View.IsLeader)
            throw GrpcErrors.ToException(KvError.NotLeader);
        if (store.Members.Find(request.TargetID) is not { IsLearner: false })
            throw GrpcErrors.ToException(KvError.BadLeaderTransferee);
        await leadership.MoveAsync(new NodeId(request.TargetID), context.CancellationToken);
        return new MoveLeaderResponse();
    }

    public override async Task<DowngradeResponse> Downgrade(DowngradeRequest request, ServerCallContext context)
    {
        Caller caller = await authorizer.RequireRootAsync(context);
        var call = (GrpcCall)context;
        string cluster = request.Action switch
        {
            DowngradeRequest.Types.DowngradeAction.Validate => await downgrades.ValidateAsync(request.Version, call),
            DowngradeRequest.Types.DowngradeAction.Enable =>
                await downgrades.EnableAsync(request.Version, caller, call),
            DowngradeRequest.Types.DowngradeAction.Cancel => await downgrades.CancelAsync(caller),
            _ => throw GrpcErrors.ToException(KvError.UnknownMethod),
        };
        return new DowngradeResponse { Header = headers.Now(), Version = cluster };
    }

    private async Task SendAsync(
        IServerStreamWriter<SnapshotResponse> stream, ReadOnlyMemory<byte> piece, long remaining,
            ServerCallContext context)
    {
        var response = new SnapshotResponse
        {
            Blob = UnsafeByteOperations.UnsafeWrap(piece),
            RemainingBytes = (ulong)remaining,
            Version = maintenance.StorageVersion,
        };
        await stream.WriteAsync(response, context.CancellationToken);
    }
}
