using Kv.Raft;

namespace Kv.Node.Tests.Raft;

/// <summary>Verifies CheckQuorum (Raft thesis §6.2): a leader must step down within two election timeouts of last
/// hearing from a majority. A membership change or leadership transfer restarts that period.</summary>
internal sealed class CheckQuorumVerifier(int electionTicks)
{
    private readonly Dictionary<NodeId, LeaderTerm> _reigns = [];

    /// <summary>The number of checks that passed for a leader older than two election timeouts.</summary>
    public int Proven { get; private set; }

    /// <summary>A message has arrived at a member.</summary>
    public void OnHeard(Member member, Message message)
    {
        bool isAnswer = message.Type is MessageType.AppendResponse or MessageType.HeartbeatResponse;
        if (isAnswer && message.Term == member.Raft.Term && LeaderTermOf(member) is { } reign)
            reign.LastHeard[message.From] = reign.Ticks;
    }

    public void OnTransfer(Member member) => _reigns.Remove(member.Id);

    /// <summary>Call this after each tick of a member.</summary>
    public void OnTick(Member member)
    {
        if (LeaderTermOf(member) is not { } reign)
            return;

        reign.Ticks++;
        int limit = 2 * electionTicks;
        if (reign.Ticks <= limit)
            return;

        CheckHeard(member, reign, reign.Conf.Voters, limit);
        CheckHeard(member, reign, reign.Conf.VotersOutgoing, limit);
        Proven++;
    }

    private static void CheckHeard(Member member, LeaderTerm reign, IReadOnlyList<NodeId> voters, int limit)
    {
        int near = voters.Count(voter =>
            voter == member.Id || reign.LastHeard.GetValueOrDefault(voter) >= reign.Ticks - limit);
        Assert.True(
            voters.Count == 0 || near > voters.Count / 2,
            $"{member}: leads on, though it heard from {near} of {voters.Count} for {limit} ticks.");
    }

    private LeaderTerm? LeaderTermOf(Member member)
    {
        if (member.Raft.Role != RaftRole.Leader)
        {
            _reigns.Remove(member.Id);
            return null;
        }

        LeaderTerm? known = _reigns.GetValueOrDefault(member.Id);
        if (known is null || known.Term != member.Raft.Term || !known.Conf.Equals(member.Raft.Conf))
            _reigns[member.Id] = known = new LeaderTerm(member.Raft.Term, member.Raft.Conf);
        return known;
    }

    private sealed class LeaderTerm(ulong term, ConfState conf)
    {
        public ulong Term { get; } = term;

        public ConfState Conf { get; } = conf;

        public int Ticks { get; set; }

        public Dictionary<NodeId, int> LastHeard { get; } = [];
    }
}
