using Etcdserverpb;
using Grpc.Core;
using Kv.Peers;
using Kv.Server.Consensus;
using Kv.Server.Leaders;
using Kv.Store.Leases;

namespace Kv.Server.Leases;

/// <summary>Serves lease renewals and TTL queries. Only the leader tracks lease expiry, so other members forward them.
/// The leader confirms its leadership before it renews a lease. Otherwise a deposed leader and the new one could each
/// keep the same lock alive for a different client.</summary>
internal sealed class LeaseTtlHandler(
    LeaseExpiryTracker expiryTracker,
    RequestProposer log,
    LeadershipVerifier leadership,
    LinearizableReads reads,
    LeaderForwarder leader)
{
    private const int NotFound = 404;
    private const int Late = 408;
    private const int Bad = 400;
    private const int Demoted = 500;

    private const string NotPrimary = "not a primary lessor";
    private const string LeaseNotFound = "lease not found";
    private const string Behind = "waiting for node to catch up its applied index has timed out";

    // A small part of the shortest TTL, because a renewal starts again on its own afterwards.
    private static readonly TimeSpan BatchTimeout = TimeSpan.FromMilliseconds(400);

    private readonly RenewalBatcher _batcher = new(
        ids => leader.TryOnceAsync((url, token) => leader.Peers.KeepAllAliveAsync(url, ids, token), BatchTimeout),
        TimeProvider.System);

    // Compares terms because the lease clock may not have noticed yet that this member lost or regained leadership.
    private bool IsPrimary => leadership.Term is not 0 and var term && term == expiryTracker.Term;

    /// <summary>Renews a lease and returns its TTL in seconds, or 0 if the lease does not exist. Throws with etcd's
    /// status if no leader responds.</summary>
    public async Task<long> RenewAsync(long id, ServerCallContext call)
    {
        if (expiryTracker.Renew(id, leadership.ProvenTerm, out long ttl) == LeaseRenewal.Renewed)
            return ttl;
        if (leader.IsLeaderElsewhere && await _batcher.TryRenewAsync(id) is > 0 and var batched)
            return batched;

        Renewal renewal = await leader.AskAsync(
            async () => ToRenewal(await RenewHereAsync(id)),
            async (url, cancellationToken) => ToRenewal(await leader.Peers.KeepAliveAsync(url, id, cancellationToken)),
            call);
        return renewal.Ttl;
    }

    /// <summary>Handles a renewal forwarded by a peer. Fails unless this member is the leader.</summary>
    public ValueTask<PeerResult<long>> RenewForPeerAsync(long id) => RenewHereAsync(id);

    /// <inheritdoc cref="IPeerMember.KeepAllAliveAsync"/>
    public async ValueTask<long[]> RenewAllForPeerAsync(long[] ids)
    {
        ulong term = await leadership.ProveAsync();
        return Array.ConvertAll(
            ids, id => expiryTracker.Renew(id, term, out long ttl) == LeaseRenewal.Renewed ? ttl : 0);
    }

    /// <summary>Returns a lease's remaining TTL, without its keys. The TTL is -1 if the lease does not exist.</summary>
    /// <param name="readIndex">The read index that this member has obtained for the call.</param>
    public async Task<LeaseTimeToLiveResponse> TimeToLiveAsync(long id, ulong readIndex, ServerCallContext call)
    {
        var request = new LeaseTimeToLiveRequest { ID = id };
        if (IsPrimary || log.IsSealed)
            return TimeToLiveHere(request);
        return await leader.AskAsync(
            () => Task.FromResult<LeaseTimeToLiveResponse?>(IsPrimary ? TimeToLiveHere(request) : null),
            async (url, cancellationToken) =>
                ToLife(request, await leader.Peers.TimeToLiveAsync(url, request, readIndex, cancellationToken)),
            call);
    }

    /// <summary>Answers a follower's query. DESIGN.md explains why the follower's read index is enough.</summary>
    public async ValueTask<PeerResult<LeaseTimeToLiveResponse>> TimeToLiveForPeerAsync(
        LeaseTimeToLiveRequest request, ulong readIndex)
    {
        if (!reads.Covers(readIndex) && !await IsCaughtUpAsync())
            return PeerResult.Refuse<LeaseTimeToLiveResponse>(Late, Behind);
        if (!IsPrimary)
            return PeerResult.Refuse<LeaseTimeToLiveResponse>(Demoted, NotPrimary);
        LeaseTimeToLiveResponse life = TimeToLiveHere(request);
        return life.TTL < 0
            ? PeerResult.Refuse<LeaseTimeToLiveResponse>(NotFound, LeaseNotFound)
            : PeerResult.Of(life);
    }

    private static bool Knows(int status) => status is 200 or NotFound;

    private static Renewal? ToRenewal(PeerResult<long> answer) =>
        Knows(answer.Status) ? new Renewal(answer.Value) : null;

    private static LeaseTimeToLiveResponse? ToLife(
        LeaseTimeToLiveRequest request, PeerResult<LeaseTimeToLiveResponse> answer) => answer.Status switch
        {
            NotFound => new LeaseTimeToLiveResponse { ID = request.ID, TTL = -1 },
            _ => answer.Value,
        };

    private async ValueTask<PeerResult<long>> RenewHereAsync(long id)
    {
        ulong term = await leadership.ProveAsync();

        // A quorum that answers too slowly fails the renewal. The lease must not expire for that once it is fast again.
        if (term == 0)
            expiryTracker.Renew(id, leadership.Term, out _);
        LeaseRenewal renewal = expiryTracker.Renew(id, term, out long ttl);
        if (renewal == LeaseRenewal.NotFound)
        {
            if (!await IsCaughtUpAsync())
                return PeerResult.Refuse<long>(Late, Behind);
            renewal = expiryTracker.Renew(id, term, out ttl);
        }

        if (renewal == LeaseRenewal.MustClearCheckpoint && await TryClearCheckpointAsync(id, term))
            renewal = expiryTracker.Renew(id, term, out ttl);
        return renewal switch
        {
            LeaseRenewal.Renewed => PeerResult.Of(ttl),
            LeaseRenewal.NotFound => PeerResult.Refuse<long>(NotFound, LeaseNotFound),
            _ => PeerResult.Refuse<long>(Bad, NotPrimary), // the caller retries on the next leader
        };
    }

    private async Task<bool> TryClearCheckpointAsync(long id, ulong term)
    {
        var checkpoint = new LeaseCheckpointRequest
        {
            Checkpoints = { new Etcdserverpb.LeaseCheckpoint { ID = id, RemainingTTL = 0 } },
        };
        try
        {
            await log.ProposeAsync(new InternalRaftRequest { LeaseCheckpoint = checkpoint }, onlyInTerm: term);
            return true;
        }
        catch (RpcException)
        {
            return false;
        }
    }

    private LeaseTimeToLiveResponse TimeToLiveHere(LeaseTimeToLiveRequest request)
    {
        var response = new LeaseTimeToLiveResponse { ID = request.ID, TTL = -1 };
        if (!expiryTracker.TryGetLifetime(request.ID, out LeaseLifetime life))
            return response;
        response.TTL = log.IsSealed ? life.GrantedTtl : life.RemainingTtl; // no member keeps the time then
        response.GrantedTTL = life.GrantedTtl;
        return response;
    }

    // Another member may have applied and acknowledged the grant before this member applied it.
    private async Task<bool> IsCaughtUpAsync()
    {
        try
        {
            await reads.ConfirmAsync();
            return true;
        }
        catch (RpcException)
        {
            return false;
        }
    }

    private sealed record Renewal(long Ttl);
}
