using Kv.Raft;
using Kv.Simulation.Tests.Hosts;
using Kv.Simulation.Tests.World;
using Kv.Store;
using Kv.Testing.Members;

namespace Kv.Simulation.Tests.Clients;

/// <summary>Changes the membership like an operator: it reads the member list and takes the next step, without relying
/// on the previous result. It adds, starts and promotes learners, removes voters permanently, and moves leadership.
/// With IsHasty it removes two voters at once, and the leader must reject one of the requests.</summary>
internal sealed class MembershipClient
{
    private const int MembersMax = 7;
    private const int VotersMin = 3;
    private const int HastyVotersMin = 5;
    private const ulong LagMax = 100;

    private static readonly TimeSpan Look = TimeSpan.FromSeconds(1);

    private readonly SimulatedWorld _world;
    private readonly Cluster _cluster;
    private readonly ClientLink _link;

    // The joining host. It starts once it appears in the member list.
    private Host? _joining;

    public MembershipClient(SimulatedWorld world, Cluster cluster, ClientLink link)
    {
        _world = world;
        _cluster = cluster;
        _link = link;
        _world.After(Look, Next);
    }

    public bool IsStopped { get; set; }

    /// <summary>Whether to request two changes at once.</summary>
    public bool IsHasty { get; init; }

    /// <summary>Whether several learners are allowed, up to the --max-learners of the member that gets the request.
    /// </summary>
    public bool HasDifferentFlags { get; init; }

    /// <summary>Called before each change is requested.</summary>
    public Action? Asking { get; set; }

    /// <summary>Whether a learner that has caught up may vote.</summary>
    public Func<ulong, bool> IsVerified { get; init; } = static _ => true;

    /// <summary>How many changes were acknowledged.</summary>
    public int Changes { get; private set; }

    private void Next()
    {
        if (IsStopped)
            return;
        _link.Call<IReadOnlyList<ClusterMember>?>(
            (process, reply) => process.Edge.ListMembers(reply),
            members => Do(members),
            () => _world.After(Look, Next),
            () => _world.After(Look, Next));
    }

    /// <summary>Starts and retires hosts to match a member list from a linearizable read.</summary>
    public void Settle(IReadOnlyList<ClusterMember> members)
    {
        if (_joining is { } host && members.Any(member => member.Id == host.Id))
        {
            host.Start();
            _joining = null;
        }

        // A removed member that never learned of its removal would campaign forever.
        foreach (Host other in _cluster.Hosts)
        {
            bool isMember = members.Any(member => member.Id == other.Id);
            if (!isMember && other != _joining)
                other.Retire();
        }
    }

    private void Do(IReadOnlyList<ClusterMember>? members)
    {
        if (members is null || IsStopped)
        {
            _world.After(Look, Next);
            return;
        }

        Settle(members);
        ClusterMember[] learners = [.. members.Where(static member => member.IsLearner)];
        ClusterMember[] voters = [.. members.Where(static member => !member.IsLearner)];
        if (_joining is { } joining && (learners.Length == 0 || _world.Chance(0.5)))
            Add(joining.Id);
        else if (HasDifferentFlags && _joining is null && learners.Length is 1 or 2 && _world.Chance(0.5))
            Add((_joining = _cluster.AddJoiner()).Id);
        else if (learners.Length > 0)
            PromoteOrRemove(learners[0].Id);
        else if (IsHasty && voters.Length >= HastyVotersMin)
            RemoveTwo(voters);
        else if (_world.Chance(0.3))
            Move(_world.Pick(voters).Id);
        else if (voters.Length > VotersMin && (voters.Length == MembersMax || _world.Chance(0.5)))
            Change(ConfChangeType.RemoveNode, _world.Pick(voters).Id, []);
        else if (voters.Length < MembersMax)
            Add((_joining = _cluster.AddJoiner()).Id);
        else
            _world.After(Look, Next);
    }

    private void RemoveTwo(ClusterMember[] voters)
    {
        _world.Random.Shuffle(voters);
        int open = 2;
        Asking?.Invoke();
        foreach (ClusterMember voter in voters.Take(open))
        {
            Change(ConfChangeType.RemoveNode, voter.Id, [], () =>
            {
                if (--open == 0)
                    _world.After(Look, Next);
            });
        }
    }

    // Retried until the member appears in the list, because a request that timed out may or may not have succeeded.
    private void Add(ulong id)
    {
        ClusterMember member = MemberPlan.Member(id) with { Name = "", IsLearner = true };
        Asking?.Invoke();
        Change(
            ConfChangeType.AddLearnerNode,
            id,
            asked => HasDifferentFlags
                ? MemberJson.EncodeLearner(member, HostHistory.LearnersMaxOf(asked))
                : MemberJson.Encode(member),
            () => _world.After(Look, Next));
    }

    private void PromoteOrRemove(ulong id)
    {
        ulong? applied = _cluster.Find(id)?.Process?.View.Applied;
        if (applied + LagMax >= _cluster.Rules.LastApplied && IsVerified(id))
            Change(ConfChangeType.AddNode, id, MemberJson.EncodePromotion(id));
        else if (_world.Chance(0.1))
            Change(ConfChangeType.RemoveNode, id, []);
        else
            _world.After(Look, Next);
    }

    private void Move(ulong to)
    {
        _world.Trace.Note(_world.Now, to, TraceKind.Members, more: "is to lead");
        _link.Call<bool>(
            (process, reply) =>
            {
                process.Edge.MoveLeader(to);
                reply(true);
            },
            _ => _world.After(Look, Next),
            () => _world.After(Look, Next),
            () => _world.After(Look, Next));
    }

    private void Change(ConfChangeType type, ulong id, byte[] context)
    {
        Asking?.Invoke();
        Change(type, id, context, () => _world.After(Look, Next));
    }

    private void Change(ConfChangeType type, ulong id, byte[] context, Action next) =>
        Change(type, id, _ => context, next);

    // The entry's context may depend on which member receives the request.
    private void Change(ConfChangeType type, ulong id, Func<ulong, byte[]> context, Action next)
    {
        _world.Trace.Note(_world.Now, id, TraceKind.Members, (long)type, more: type);
        _link.Call<KvError>(
            (process, reply) => process.Edge.Change(type, id, context(process.Host.Id), reply),
            error =>
            {
                _world.Trace.Note(_world.Now, id, TraceKind.Members, (long)type, (long)error, error);
                Changes += error == KvError.None ? 1 : 0;
                next();
            },
            next,
            next);
    }
}
