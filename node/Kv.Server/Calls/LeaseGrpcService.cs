using System.Buffers;
using System.Security.Cryptography;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Grpc;
using Kv.Server.Consensus;
using Kv.Server.Leases;
using Kv.Server.Tokens;
using Kv.Store;
using Kv.Store.Leases;

namespace Kv.Server.Calls;

/// <summary>The Lease service. Grants and revocations go through the Raft log. Only the leader knows a lease's
/// remaining TTL.</summary>
internal sealed class LeaseGrpcService(
    LeaseStore leases,
    LeaseExpiryTracker expiryTracker,
    LeaseTtlHandler ttlHandler,
    RequestProposer log,
    Quota quota,
    LinearizableReads reads,
    Authorizer authorizer,
    ResponseHeaders headers) : Lease.LeaseBase
{
    // A lease's ID in two arrays, its status object and its bytes in the response.
    private const int ListedLeaseBytes = 80;

    public void AddTo(GrpcServer server)
    {
        server.AddUnary("/etcdserverpb.Lease/LeaseTimeToLive", TimeToLiveAsync);
        server.AddDuplex("/etcdserverpb.Lease/LeaseKeepAlive", KeepAliveAsync);
        server.Add(Lease.BindService(this));
    }

    public override async Task<LeaseGrantResponse> LeaseGrant(LeaseGrantRequest request, ServerCallContext context)
    {
        Caller caller = authorizer.RequireUser(context);
        GrpcErrors.ThrowIfRefused(LeaseStore.CheckTtl(request.TTL));
        await authorizer.RequireWritableAsync();
        KvError room = quota.CheckGrant();
        if (room == KvError.None)
            room = await quota.AwaitRoomAsync(QuotaCost.LeaseGrant);
        if (room != KvError.None)
        {
            if (room == KvError.NoSpace)
                await quota.RaiseAsync();
            throw GrpcErrors.ToException(room);
        }

        if (request.ID == 0)
            request.ID = NewId();
        request.TTL = leases.GrantedTtl(request.TTL);
        (LeaseGrantResponse response, long revision) =
            await log.ProposeAsync<LeaseGrantResponse>(new InternalRaftRequest { LeaseGrant = request }, caller);
        response.Header = headers.At(revision);
        return response;
    }

    public override async Task<LeaseRevokeResponse> LeaseRevoke(LeaseRevokeRequest request, ServerCallContext context)
    {
        if (MustLeaveReader((GrpcCall)context))
            await Task.Yield();

        Caller caller = await authorizer.RequireLeaseAsync(context, request.ID);
        await authorizer.RequireWritableAsync();
        (_, long revision) = await log.ProposeAsync(new InternalRaftRequest { LeaseRevoke = request }, caller);
        return new LeaseRevokeResponse { Header = headers.At(revision) };
    }

    public override async Task<LeaseLeasesResponse> LeaseLeases(LeaseLeasesRequest request, ServerCallContext context)
    {
        var call = (GrpcCall)context;
        authorizer.RequireUser(call);
        await call.ReserveAsync((long)leases.Count * ListedLeaseBytes);
        try
        {
            return await ListLeasesAsync(call);
        }
        catch (RpcException denied) when (denied.StatusCode == StatusCode.PermissionDenied)
        {
            await authorizer.TryCatchUpAsync(); // another member may just have granted the right
            return await ListLeasesAsync(call);
        }
    }

    private async Task<LeaseLeasesResponse> ListLeasesAsync(GrpcCall call)
    {
        Caller caller = authorizer.RequireUser(call);
        return leases.Count > RequestCost.QuickKeysMax
            ? await LongReadLane.Shared.RunAsync(() => ListLeases(caller), call)
            : ListLeases(caller);
    }

    private LeaseLeasesResponse ListLeases(Caller caller)
    {
        long[] ids = expiryTracker.IdsByRemainingTime();
        if (!authorizer.IsRoot(caller))
            RequireReadOfAll(ids, caller);
        var response = new LeaseLeasesResponse { Header = headers.Now() };
        response.Leases.AddRange(ids.Select(id => new LeaseStatus { ID = id }));
        return response;
    }

    // This handler is a raw one because some clients open a stream for each renewal.
    private async Task KeepAliveAsync(GrpcCall call)
    {
        if (MustLeaveReader(call))
            await Task.Yield();

        CallLogin login = authorizer.LoginOf(call);
        while (await call.ReadNextAsync() is { } message)
        {
            long id = TakeRenewal(call, message).ID;
            await authorizer.RequireRenewalAsync(call, login, id);
            var response = new LeaseKeepAliveResponse { Header = headers.Now(), ID = id };
            response.TTL = await ttlHandler.RenewAsync(id, call);
            response.WriteTo(call.BeginMessage(response.CalculateSize()));
            await call.SendAsync();
        }
    }

    // Checking a user's rights reads all keys of the lease, which can take long.
    private bool MustLeaveReader(GrpcCall call) => call.IsOnReader && !authorizer.IsAuthDisabled;

    private static LeaseKeepAliveRequest TakeRenewal(GrpcCall call, ReadOnlySequence<byte> message)
    {
        try
        {
            ReadOnlySpan<byte> bytes = message.IsSingleSegment ? message.FirstSpan : message.ToArray();
            return LeaseKeepAliveRequest.Parser.ParseUntrusted(bytes);
        }
        catch (InvalidProtocolBufferException fault)
        {
            throw new RpcException(
                new(StatusCode.Internal, $"grpc: failed to unmarshal the received message: {fault.Message}"));
        }
        finally
        {
            call.ReleaseRequest();
        }
    }

    // Only the TTL comes from the leader. After a linearizable read, every member has the same keys.
    private async ValueTask<Status> TimeToLiveAsync(ReadOnlySequence<byte> message, GrpcCall call, MessageWriter reply)
    {
        LeaseTimeToLiveRequest request = Parse(message);
        Caller caller = authorizer.RequireUser(call);
        ulong readIndex = await reads.ObtainIndexAsync();
        call.CancellationToken.ThrowIfCancellationRequested();
        LeaseTimeToLiveResponse life = await ttlHandler.TimeToLiveAsync(request.ID, readIndex, call);
        byte[][] keys = [];
        if (request.Keys && life.TTL >= 0)
        {
            await call.ReserveAsync((long)leases.CountKeys(request.ID) * LeaseKeyList.KeyBytes);
            keys = await LongReadLane.ListKeysAsync(leases, request.ID, call.Account, call.CancellationToken);
        }

        foreach (byte[] key in authorizer.IsRoot(caller) ? [] : keys)
            GrpcErrors.ThrowIfRefused(authorizer.CheckRead(caller, key, default));
        life.Header = headers.Now();
        var response = new LeaseKeyList(life.ToByteArray(), keys);
        reply.DeclareLength(response.EncodedBytes);
        await call.WriteAsync(response, response.EncodedBytes, isPinning: true);
        return Status.DefaultSuccess;
    }

    private static LeaseTimeToLiveRequest Parse(ReadOnlySequence<byte> message)
    {
        try
        {
            return LeaseTimeToLiveRequest.Parser.ParseUntrusted(message.ToArray());
        }
        catch (InvalidProtocolBufferException fault)
        {
            throw new RpcException(new(StatusCode.Internal, $"grpc: error unmarshalling request: {fault.Message}"));
        }
    }

    private static long NewId()
    {
        Span<byte> random = stackalloc byte[sizeof(long)];
        RandomNumberGenerator.Fill(random);
        return Math.Max(1, BitConverter.ToInt64(random) & long.MaxValue);
    }

    private void RequireReadOfAll(long[] ids, Caller caller)
    {
        KeyCheck check = (key, rangeEnd) => authorizer.CheckRead(caller, key, rangeEnd);
        foreach (long id in ids)
            GrpcErrors.ThrowIfRefused(leases.CheckKeys(id, check));
    }
}
