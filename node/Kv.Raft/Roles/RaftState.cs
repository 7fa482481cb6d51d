namespace Kv.Raft;

/// <summary>The state that all roles share. Only Roles changes the term, role and leader; Election also sets the vote.
/// </summary>
internal sealed class RaftState
{
    public RaftState(RaftOptions options, RestoredState restored)
    {
        Options = options;
        Rank = new LeaderRank(options.Priority);
        Held = new HeldProposals(options);
        Log = new RaftLog(restored, Writes);
        Term = restored.HardState.Term;
        Vote = restored.HardState.Vote;
        if (Log.LastId.Term > Term)
        {
            // A crash left entries on disk without the hard state that follows them. This node cannot have sent a vote
            // in their term.
            Term = Log.LastId.Term;
            Vote = NodeId.None;
        }

        Tracker = new ProgressTracker(
            options.Id,
            () => new Inflights(options.InflightMessagesMax, options.InflightBytesMax),
            restored.Conf,
            Log.LastIndex);
    }

    public RaftOptions Options { get; }

    public NodeId Id => Options.Id;

    public ulong Term { get; set; }

    public NodeId Vote { get; set; }

    public NodeId Leader { get; set; }

    public RaftRole Role { get; set; }

    public DiskState Disk { get; set; }

    public LeaderRank Rank { get; }

    /// <summary>Whether committed entries wait long to be applied. The node then claims no priority.</summary>
    public bool IsApplyBehind { get; set; }

    /// <summary>See <see cref="RaftNode.ReportUnreachedVoters"/>.</summary>
    public ulong UnreachedVoters { get; set; }

    /// <summary>The first entry that all members should keep for one that is behind, or zero. The leader's owner sets
    /// it, and heartbeats carry it to the followers. It is only advice to the owners, and Raft does not act on it.
    /// </summary>
    public ulong KeepFrom { get; set; }

    public WriteQueue Writes { get; } = new();

    public RaftLog Log { get; }

    public ProgressTracker Tracker { get; }

    public Outbox Outbox { get; } = new();

    public HeldProposals Held { get; }

    public List<ReadState> ReadStates { get; } = [];

    /// <summary>See <see cref="Output.Dropped"/>.</summary>
    public List<Entry> Dropped { get; } = [];

    public List<Contradiction> Contradictions { get; } = [];

    /// <summary>The index up to which all membership changes have been applied. It is ahead of
    /// <see cref="RaftLog.Applied"/> while the rest of a change's batch is being applied.</summary>
    public ulong ConfIndex => Math.Max(Log.Applied, AppliedConfIndex);

    /// <summary>The entry that last changed the membership.</summary>
    public ulong AppliedConfIndex { get; set; }

    public HardState HardState => new(Term, Vote, Log.Committed);

    public SoftState SoftState => new(Leader, Role);

    public void Contradict(ContradictionKind kind, NodeId member, ulong index) =>
        Contradictions.Add(new Contradiction(kind, member, index, Log.LastIndex));
}
