namespace Kv.Raft;

/// <summary>Receives a Raft node's input, decisions and output, for the debug log. Called on the node's thread.
/// </summary>
public interface IRaftTrace
{
    void OnReceived(Message message);

    void OnRoleChanged(RaftRole role, ulong term, EntryId lastEntry);

    /// <summary>Reports a decision whose reason no message shows.</summary>
    /// <param name="peer">The member that the decision concerns, if any.</param>
    void OnDecided(RaftDecision decision, NodeId peer);

    void OnOutput(Output output);

    void OnSnapshotInstalled(ulong index);
}

public enum RaftDecision
{
    ElectionTimedOut,
    LeaderRefusesConnections,
    QuorumLost,
    YieldedToOtherCandidate,
    IgnoredVoteRequest,
    AlreadyVoted,
    CandidateLogIsBehind,
    DiskStalled,
}
