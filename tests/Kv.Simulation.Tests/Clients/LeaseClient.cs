using Etcdserverpb;
using Kv.Simulation.Tests.Checks;
using Kv.Simulation.Tests.Hosts;
using Kv.Simulation.Tests.World;
using Kv.Store;
using Kv.Testing.Linearizability;
using Request = Kv.Testing.Linearizability.Request;

namespace Kv.Simulation.Tests.Clients;

/// <summary>A client that repeatedly grants a lease, attaches keys, renews it for a while, and then revokes it or lets
/// it expire. A revocation must delete the keys at the revision in its response.</summary>
internal sealed class LeaseClient
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(300);

    private readonly SimulatedWorld _world;
    private readonly ClientLink _link;
    private readonly History _history;
    private readonly Workload _workload;
    private readonly int _number;
    private long _lease;
    private long _ttl;
    private bool _isReleased; // revocation was requested

    public LeaseClient(SimulatedWorld world, ClientLink link, History history, ClientPlan plan)
    {
        _world = world;
        _link = link;
        _history = history;
        _number = plan.Number;
        _lease = plan.Number * 1_000_000L;
        _workload = new Workload(world, plan.Number, plan.Keys);
        _world.After(Pause, Grant);
    }

    public required LeaseGuarantees Promises { get; init; }

    public bool IsStopped { get; set; }

    private void Grant()
    {
        if (IsStopped)
            return;
        _lease++;
        _isReleased = false;

        // Record the lease's end as pending now, because it can expire at any time after the grant.
        _history.Call(_number, Request.EndLease(_lease), _world.Now.Ticks);
        var request = new LeaseGrantRequest { ID = _lease, TTL = _world.Random.Next(1, 6) };
        _ttl = request.TTL;
        _world.Trace.Note(_world.Now, 0, TraceKind.Called, _number, _lease, "grant");
        TimeSpan asked = _world.Now;
        Ask(new InternalRaftRequest { LeaseGrant = request }, (error, _) =>
        {
            if (error == KvError.None)
                Promises.OnKept(request.ID, request.TTL, asked);
            AskTimeToLive(isRevoked: false, then: Use);
        });
    }

    private void Use()
    {
        if (IsStopped)
            return;
        switch (_world.Random.Next(10))
        {
            case < 4:
                Put();
                break;
            case < 7:
                KeepAlive();
                break;
            case 7:
                Revoke();
                break;
            case 8:
                _world.After(Pause * 10, Grant);
                break;
            default:
                _world.After(Pause, Use);
                break;
        }
    }

    private void Put()
    {
        var request = Request.Put(_workload.Key(), _workload.Value(), _lease);
        Operation operation = _history.Call(_number, request, _world.Now.Ticks);
        _link.Call<Outcome>(
            (process, reply) => process.Edge.Serve(request, isSerializable: false, reply),
            outcome => OnPut(operation, outcome),
            () => _world.After(Pause, Use),
            () => Refused(operation));
    }

    private void OnPut(Operation operation, in Outcome outcome)
    {
        if (outcome.Answer is { } answer)
            _history.Return(operation, answer, _world.Now.Ticks);
        else if (!outcome.IsUnknown)
            _history.Refuse(operation, _world.Now.Ticks);
        bool isGone = outcome.Error == KvError.LeaseNotFound;
        _world.Trace.Note(_world.Now, 0, TraceKind.Returned, _number, (long)outcome.Error, operation.Request);
        _world.After(Pause, isGone ? Grant : Use);
    }

    private void Refused(Operation operation)
    {
        _history.Refuse(operation, _world.Now.Ticks);
        _world.After(Pause, Use);
    }

    private void KeepAlive()
    {
        long lease = _lease;
        TimeSpan asked = _world.Now;
        _link.Call<long?>(
            (process, reply) => process.Edge.KeepAlive(lease, reply),
            ttl => OnKept(lease, ttl, asked),
            () => _world.After(Pause, Use),
            () => _world.After(Pause, Use));
    }

    private void OnKept(long lease, long? ttl, TimeSpan asked)
    {
        _world.Trace.Note(_world.Now, 0, TraceKind.Returned, _number, ttl ?? -1, $"kept {lease}");
        if (ttl == 0 && !_isReleased)
            Promises.OnGone(lease);
        else if (ttl > 0 && !_isReleased)
            Promises.OnKept(lease, Math.Min(ttl.Value, _ttl), asked); // members' minimum TTLs differ
        AskTimeToLive(isRevoked: false, then: () => _world.After(Pause, ttl == 0 ? Grant : Use));
    }

    // The client plays the follower's part. Unlike a follower, it also takes the read index to deposed leaders.
    private void AskTimeToLive(bool isRevoked, Action then)
    {
        long lease = _lease;
        _link.Call<ulong>((process, reply) => process.Edge.ObtainReadIndex(reply), Forward, then, then);

        void Forward(ulong readIndex) => _link.Call<long?>(
            (process, reply) => process.Edge.TimeToLive(lease, readIndex, reply),
            Check,
            then,
            then,
            _link.PickLeader());

        void Check(long? seconds)
        {
            if (seconds < 0)
                Promises.OnGone(lease);
            else if (seconds >= 0 && isRevoked)
                throw new SimulationFailedException($"lease {lease} was said to exist after its revocation");
            else if (seconds >= 0)
                Promises.OnRemaining(lease, seconds.Value);
            then();
        }
    }

    private void Revoke()
    {
        long lease = _lease;
        _isReleased = true;
        Promises.Release(lease);
        Ask(new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = lease } }, (error, revision) =>
        {
            if (error == KvError.None)
                _history.EndLease(lease, revision, _world.Now.Ticks);
            _world.Trace.Note(_world.Now, 0, TraceKind.Returned, _number, revision, "revoke");
            AskTimeToLive(isRevoked: error == KvError.None, then: () => _world.After(Pause, Grant));
        });
    }

    // After a timeout or connection failure, the client pauses and continues from its current state.
    private void Ask(InternalRaftRequest request, Action<KvError, long> answered)
    {
        long called = _world.Now.Ticks;
        _link.Call<(KvError Error, long Revision)>(
            (process, reply) => process.Edge.Serve(request, (error, revision) => reply((error, revision))),
            answer =>
            {
                if (answer.Error == KvError.None)
                    _history.Acknowledge(_number, answer.Revision, called, _world.Now.Ticks);
                answered(answer.Error, answer.Revision);
            },
            () => _world.After(Pause, Use),
            () => _world.After(Pause, Use));
    }
}
