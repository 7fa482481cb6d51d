namespace Kv.Raft;

/// <summary>The voters and learners at one log index (raftpb.ConfState). The lists are sorted. During joint consensus
/// there are two sets of voters, and every decision needs a majority of each.</summary>
/// <param name="Voters">The voters; during joint consensus, the incoming voters.</param>
/// <param name="Learners">Members that receive the log but do not vote.</param>
/// <param name="VotersOutgoing">The previous voters during joint consensus; otherwise empty.</param>
/// <param name="LearnersNext">Outgoing voters that become learners when joint consensus ends.</param>
/// <param name="AutoLeave">Whether the leader leaves joint consensus automatically.</param>
public sealed record ConfState(
    IReadOnlyList<NodeId> Voters,
    IReadOnlyList<NodeId> Learners,
    IReadOnlyList<NodeId> VotersOutgoing,
    IReadOnlyList<NodeId> LearnersNext,
    bool AutoLeave)
{
    public static ConfState Empty { get; } = new([], [], [], [], AutoLeave: false);

    public bool IsJoint => VotersOutgoing.Count > 0;

    // A record would compare the lists by reference.
    public bool Equals(ConfState? other) =>
        other is not null
        && AutoLeave == other.AutoLeave
        && Voters.SequenceEqual(other.Voters)
        && Learners.SequenceEqual(other.Learners)
        && VotersOutgoing.SequenceEqual(other.VotersOutgoing)
        && LearnersNext.SequenceEqual(other.LearnersNext);

    public override int GetHashCode() => HashCode.Combine(Voters.Count, Learners.Count, VotersOutgoing.Count);

    public override string ToString()
    {
        string text = $"voters=({string.Join(' ', Voters)})";
        if (VotersOutgoing.Count > 0)
            text += $"&&({string.Join(' ', VotersOutgoing)})";
        if (Learners.Count > 0)
            text += $" learners=({string.Join(' ', Learners)})";
        if (LearnersNext.Count > 0)
            text += $" learners_next=({string.Join(' ', LearnersNext)})";
        return AutoLeave ? text + " autoleave" : text;
    }
}
