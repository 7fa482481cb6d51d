namespace Kv.Raft;

/// <summary>Raft message types. The values match raftpb; its node-local types are omitted.</summary>
public enum MessageType
{
    Propose = 2,
    Append = 3,
    AppendResponse = 4,
    Vote = 5,
    VoteResponse = 6,
    Snapshot = 7,
    Heartbeat = 8,
    HeartbeatResponse = 9,
    TransferLeader = 13,
    TimeoutNow = 14,
    ReadIndex = 15,
    ReadIndexResponse = 16,
    PreVote = 17,
    PreVoteResponse = 18,
}

/// <summary>A message between nodes (raftpb.Message). It is immutable, so any thread may read it.</summary>
public sealed class Message
{
    private const ulong NumberMax = ulong.MaxValue / 2;

    public required MessageType Type { get; init; }

    public NodeId To { get; init; }

    public NodeId From { get; init; }

    /// <summary>The sender's term. It is zero in <see cref="MessageType.Propose"/> and
    /// <see cref="MessageType.ReadIndex"/>, which are valid for any leader. In pre-vote messages it is the proposed
    /// term.</summary>
    public ulong Term { get; init; }

    /// <summary>The term of the entry at <see cref="Index"/> or, in an append rejection, at <see cref="RejectHint"/>.
    /// In a heartbeat: the <see cref="CampaignTurn"/>. In a ReadIndex request: the term of the follower that asks. etcd
    /// neither sets nor reads the field in those two messages.</summary>
    public ulong LogTerm { get; init; }

    /// <summary>In an append: the index before <see cref="Entries"/>. In a vote request: the candidate's last index. In
    /// an append response: the last matching index, or the rejected index. In a heartbeat:
    /// <see cref="RaftNode.KeepFrom"/>, and in its response the sender's priority; etcd uses neither.</summary>
    public ulong Index { get; init; }

    public ReadOnlyMemory<Entry> Entries { get; init; }

    public ulong Commit { get; init; }

    public Snapshot? Snapshot { get; init; }

    /// <summary>Whether the request was refused. In a heartbeat response, it says that the sender's disk is slow, or
    /// that it is stopping; etcd neither sets nor reads it there.</summary>
    public bool Reject { get; init; }

    /// <summary>In an append rejection: the last index at which the follower's log may match the leader's. In a
    /// heartbeat response: to how many voters the sender has no connection; etcd does not use it there.</summary>
    public ulong RejectHint { get; init; }

    /// <summary>Opaque bytes that a heartbeat response echoes. In a vote request, they mark a leadership transfer.
    /// </summary>
    public ReadOnlyMemory<byte> Context { get; init; }

    /// <summary>Returns a copy of this snapshot message with a different snapshot.</summary>
    public Message With(Snapshot snapshot) =>
        new() { Type = Type, To = To, From = From, Term = Term, Snapshot = snapshot };

    /// <summary>Whether the terms and indexes are in a plausible range. Larger values could overflow when incremented.
    /// </summary>
    internal bool IsSane =>
        Math.Max(Term, LogTerm) <= NumberMax
        && Math.Max(Index, RejectHint) <= NumberMax
        && (Snapshot is null || (Snapshot.Id.Index <= NumberMax && Snapshot.Id.Term <= Term));
}
