using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Picks the error for a timed-out request by etcd's rules, which check for a leader change or a lost peer
/// connection while the request waited.</summary>
internal sealed class TimeoutReasons(RaftNode raft, INetwork network, ReplicaOptions options)
{
    private long _now;
    private long? _ledSince;

    public void OnTick() => _now++;

    /// <summary>Called when a new leader is known.</summary>
    public void OnLeader() => _ledSince = _now;

    /// <summary>Returns the error for a request that timed out after the given number of ticks.</summary>
    public KvError Explain(int ticks)
    {
        // The old leader may have failed up to two election timeouts before the new one was elected.
        long start = _now - ticks;
        if (start < _ledSince && start > _ledSince - (2 * options.ElectionTicks))
            return KvError.TimeoutDueToLeaderFailure;

        NodeId leader = raft.LeaderId;
        if (leader == NodeId.None)
            return KvError.Timeout;
        TimeSpan waited = ticks * options.TickInterval;
        bool isConnected = leader == raft.Id ? IsQuorumConnected(waited) : network.IsConnected(leader, waited);
        return isConnected ? KvError.Timeout : KvError.TimeoutDueToConnectionLost;
    }

    private bool IsQuorumConnected(TimeSpan since)
    {
        IReadOnlyList<NodeId> voters = raft.Conf.Voters;
        int connected = 0;
        foreach (NodeId voter in voters)
            connected += voter == raft.Id || network.IsConnected(voter, since) ? 1 : 0;
        return connected > voters.Count / 2;
    }
}
