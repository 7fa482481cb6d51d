namespace Kv.Raft;

/// <summary>Reports a message that conflicts with the local log in a way that Raft rules out. Either a log was emptied,
/// truncated or restored from an old copy, or the sender is faulty. This node cannot tell which side is wrong, so it
/// keeps running, but it commits, truncates and acknowledges nothing because of the message.</summary>
/// <param name="Member">The sender of the message.</param>
/// <param name="Index">The index of the conflicting entry.</param>
/// <param name="LastIndex">The last index of the local log.</param>
public readonly record struct Contradiction(
    ContradictionKind Kind, NodeId Member, ulong Index, ulong LastIndex);

public enum ContradictionKind
{
    /// <summary>A follower acknowledged an entry beyond the end of this leader's log. For the rest of the term it gets
    /// no entries and does not count towards a quorum.</summary>
    FollowerIsAhead,

    /// <summary>The leader believes that this node has an entry that is missing from its log.</summary>
    EntryIsMissing,

    /// <summary>The leader's entry differs from one that this node has committed.</summary>
    CommittedDiffers,
}
