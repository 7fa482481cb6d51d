using System.Globalization;
using Etcdserverpb;
using Grpc.Core;
using Kv.Server.Consensus;
using Kv.Server.Leaders;
using Kv.Server.Logging;
using Kv.Server.Observers;
using Kv.Store;
using Kv.Store.Leases;
using LeaseCheckpoint = Kv.Store.Leases.LeaseCheckpoint;

namespace Kv.Server.Leases;

/// <summary>On the leader, proposes the revocation of expired leases. It also notifies the lease clock when this member
/// gains or loses leadership. Only this loop drives the clock, and it does not wait for revocations to finish.
/// <para>A deposed leader may not know yet that clients are renewing their leases on a new leader. So it confirms its
/// leadership first, and its proposals are valid only in that term.</para></summary>
internal sealed class LeaseExpiry(
    LeaseExpiryTracker expiryTracker,
    AuthStore auth,
    LeadershipVerifier leadership,
    RequestProposer requests,
    TimeProvider time,
    TimeSpan electionTimeout,
    NodeDiagnostics diagnostics)
{
    // The limit on concurrent revocations. They share an fsync, and a client's write waits behind at most this many.
    private const int ParallelMax = 256;

    // Leadership is checked this many times per expiry pass. The check is cheap, and a new leader must accept renewals
    // as soon as clients reach it.
    private const int TicksPerPass = 5;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly List<long> _expired = [];
    private readonly List<LeaseCheckpoint> _checkpoints = [];
    private ulong _passTerm;
    private volatile int _appliedCheckpoints;

    /// <summary>Promotes or demotes the lease clock if leadership has changed. Call this only from the loop or before
    /// the loop starts.</summary>
    public void SyncLeadership()
    {
        // No lease can be renewed under a seal, so that time counts as little as time without a leader.
        ulong term = requests.IsSealed ? 0 : leadership.Term;
        if (term == expiryTracker.Term)
            return;
        if (term != 0)
            expiryTracker.Promote(term, electionTimeout);
        else
            expiryTracker.Demote();
    }

    /// <summary>Returns when the node stops, without waiting for pending revocations.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(Interval, time);
        Task underWay = Task.CompletedTask;
        try
        {
            Task tick = timer.WaitForNextTickAsync(cancellationToken).AsTask();
            for (int look = 1; ; look++)
            {
                // If many leases are due, the next pass starts as soon as the previous one ends.
                bool isBehind = _expired.Count >= ParallelMax || _appliedCheckpoints >= ParallelMax;
                if (!isBehind || await Task.WhenAny(tick, underWay) == tick)
                {
                    await tick;
                    tick = timer.WaitForNextTickAsync(cancellationToken).AsTask();
                }

                SyncLeadership();

                // A new leader repeats its predecessor's checkpoints at once, because its own term may be short.
                bool isDue = isBehind || look % TicksPerPass == 0 || expiryTracker.Term != _passTerm;
                if (!underWay.IsCompleted || !isDue)
                    continue;
                await underWay; // rethrows any exception in this loop
                if (await TryTakeAsync() is not 0 and var term)
                    underWay = CarryOutAsync(term, cancellationToken);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The node is stopping.
        }
    }

    /// <summary>Collects expired leases and due checkpoints. Returns the term they belong to, or 0 if there is nothing
    /// to do.</summary>
    private async ValueTask<ulong> TryTakeAsync()
    {
        _expired.Clear();
        _checkpoints.Clear();
        _appliedCheckpoints = 0;
        ulong term = _passTerm = expiryTracker.Term;
        if (term == 0 || expiryTracker.IsIdle || await leadership.ProveAsync() != term)
            return 0;
        expiryTracker.TakeExpired(_expired);
        expiryTracker.TakeCheckpoints(_checkpoints);
        return term;
    }

    private async Task CarryOutAsync(ulong term, CancellationToken cancellationToken)
    {
        // Renewals of these leases wait for the checkpoints, so those must not wait for the revocations.
        Task checkpoints = _checkpoints.Count > 0 ? ProposeCheckpointsAsync(term) : Task.CompletedTask;
        await Parallel.ForEachAsync(
            _expired,
            new ParallelOptions { MaxDegreeOfParallelism = ParallelMax },
            async (id, _) =>
            {
                // If leadership was lost, leave the remaining leases to the next leader.
                if (leadership.Term == term && !cancellationToken.IsCancellationRequested)
                    await RevokeAsync(id, term);
            });
        await checkpoints;
    }

    // If a revocation fails, the lease clock reports the lease as expired again later.
    private async Task RevokeAsync(long id, ulong term)
    {
        try
        {
            // Propose as root, as etcd does. An etcd member would not let an anonymous caller delete the lease's keys.
            Caller root = auth.IsEnabled ? new Caller(AuthStore.Root, auth.Revision) : default;
            await requests.ProposeAsync(
                new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = id } }, root, term);
            diagnostics.Metrics.Leases.Expired.Increment();
        }
        catch (RpcException refused)
        {
            // The client already revoked the lease, the leader changed, or the auth revision changed.
            Log.FailedToRevokeLease(
                diagnostics.Log, id.ToString("x16", CultureInfo.InvariantCulture), refused.Status.Detail);
        }
    }

    private async Task ProposeCheckpointsAsync(ulong term)
    {
        var request = new LeaseCheckpointRequest();
        foreach (LeaseCheckpoint each in _checkpoints)
            request.Checkpoints.Add(new Etcdserverpb.LeaseCheckpoint { ID = each.Id, RemainingTTL = each.Encoded });
        try
        {
            await requests.ProposeAsync(new InternalRaftRequest { LeaseCheckpoint = request }, onlyInTerm: term);
            expiryTracker.OnCheckpointsApplied();
            _appliedCheckpoints = _checkpoints.Count;
        }
        catch (RpcException)
        {
            // If this member is still the leader, the next pass proposes them again.
        }
    }
}
