namespace Kv.Raft;

/// <summary>The configuration of a Raft node. Times are in ticks.</summary>
public sealed record RaftOptions
{
    public required NodeId Id { get; init; }

    /// <summary>Randomizes election timeouts. It is injected so that simulations are reproducible.</summary>
    public required Random Random { get; init; }

    /// <summary>A follower campaigns after hearing nothing from a leader for a random time between this and twice this.
    /// </summary>
    public int ElectionTicks { get; init; } = 10;

    public int HeartbeatTicks { get; init; } = 1;

    /// <summary>Zero or more; see <see cref="LeaderRank"/>.</summary>
    public int Priority { get; init; }

    /// <summary>Whether a node checks that it could win before it starts an election. This keeps a partitioned node
    /// from disrupting a healthy leader when it returns (Raft thesis §9.6).</summary>
    public bool PreVote { get; init; } = true;

    /// <summary>If set, a leader steps down after an election timeout without contact with a majority, and a follower
    /// with a live leader ignores vote requests (Raft thesis §6.2, §6.4).</summary>
    public bool CheckQuorum { get; init; } = true;

    /// <summary>The maximum size of the entries in one message. A single larger entry is still sent.</summary>
    public long MessageBytesMax { get; init; } = 1024 * 1024;

    /// <summary>The maximum number of unacknowledged appends per follower.</summary>
    public int InflightMessagesMax { get; init; } = 512;

    /// <summary>The maximum size of the unacknowledged appends per follower. It may be exceeded by one message.
    /// </summary>
    public long InflightBytesMax { get; set; } = 64 * 1024 * 1024;

    /// <summary>The maximum size of a leader's uncommitted entry data. Further proposals are rejected.</summary>
    public long UncommittedBytesMax { get; set; } = 1024L * 1024 * 1024;

    /// <summary>The maximum number of forwarded proposals that are buffered during a leader change. Further ones are
    /// dropped.</summary>
    public int HeldProposalsMax { get; init; } = 20_000;

    /// <summary>The maximum size of the forwarded proposals that are buffered during a leader change.</summary>
    public long HeldBytesMax { get; set; } = 64 * 1024 * 1024;

    /// <summary>Null unless debug logging is on.</summary>
    public IRaftTrace? Trace { get; init; }

    /// <summary>The maximum size of one <see cref="Output.Committed"/> batch, so that a backlog is applied in steps. A
    /// single larger entry is still handed out.</summary>
    public long CommittedBytesMax { get; init; } = 4 * 1024 * 1024;
}

/// <summary>The state that a node loads from disk at startup. Empty for a new member.</summary>
public sealed record RestoredState
{
    public HardState HardState { get; init; }

    /// <summary>The membership at <see cref="Applied"/>.</summary>
    public ConfState Conf { get; init; } = ConfState.Empty;

    /// <summary>The entry before the first of <see cref="Entries"/>.</summary>
    public EntryId Compacted { get; init; }

    public IReadOnlyList<Entry> Entries { get; init; } = [];

    /// <summary>The last index that the store has applied. Later entries are handed out again once they are known to be
    /// committed.</summary>
    public ulong Applied { get; init; }
}
