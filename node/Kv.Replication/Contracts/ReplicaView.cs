using Kv.Raft;

namespace Kv.Replication;

/// <summary>A replica's term, with the leader and its own role in that term.</summary>
/// <param name="Leader">None if there is no known leader.</param>
public sealed record TermView(ulong Term, NodeId Leader, RaftRole Role)
{
    public bool IsLeader => Role == RaftRole.Leader;
}

/// <summary>The replica state that other threads may read. Each property is atomic, but two properties may be from
/// different moments. Use <see cref="Now"/> to get a matching term and leader.</summary>
public sealed class ReplicaView
{
    private volatile TermView _now = new(0, NodeId.None, RaftRole.Follower);
    private volatile LogTip _tip = new(term: 0);
    private ulong _committed;
    private ulong _applied;
    private ulong _settledTerm;
    private ulong _aloneSince = ulong.MaxValue;
    private long _leaderChanges;
    private volatile bool _readsLocally;
    private volatile bool _isRemoved;
    private volatile DiskStall? _stall;

    /// <summary>The term and leader, read atomically. etcd's Status reads them separately, so it can appear to show two
    /// leaders for one term.</summary>
    public TermView Now => _now;

    public ulong Term => _now.Term;

    /// <summary>None if there is no known leader.</summary>
    public NodeId Leader => _now.Leader;

    public ulong Committed => Volatile.Read(ref _committed);

    public ulong Applied => Volatile.Read(ref _applied);

    /// <summary>The last entry in the log, committed or not. Its term and index are from the same moment.</summary>
    public EntryId LastEntry => _tip.Id;

    public bool IsLeader => _now.IsLeader;

    public long LeaderChanges => Volatile.Read(ref _leaderChanges);

    /// <summary>The term in which this member leads, once it has applied that term's first entry and thus all earlier
    /// ones; otherwise 0. It may be stale on a paused or partitioned member; see <see cref="LeadershipProof"/>.
    /// </summary>
    public ulong SettledTerm => Volatile.Read(ref _settledTerm);

    /// <summary>Whether linearizable reads can skip ReadIndex. This is true for a leader that is the only voter, once
    /// it has applied its term's first entry and everything that was committed when it became the only voter (a former
    /// voter may have acknowledged those entries).
    ///
    /// No other member can then commit, and writes are acknowledged only after they are applied here, so the store has
    /// every acknowledged write. It becomes false when the addition of a second voter is applied, before any quorum can
    /// form without this member.</summary>
    public bool ReadsLocally => _readsLocally;

    /// <summary>Whether this member has been removed from the cluster and must stop.</summary>
    public bool IsRemoved => _isRemoved;

    /// <summary>Null unless one of this member's disks is stalled.</summary>
    public DiskStall? Stall
    {
        get => _stall;
        internal set => _stall = value;
    }

    public LeaderRank Rank { get; internal set; } = new(priority: 0);

    /// <summary>Whether this member can serve a read for which another member has obtained the read index, without a
    /// round of its own. The index is 0 if the other member has none.</summary>
    public bool Covers(ulong readIndex) => readIndex != 0 && Applied >= readIndex;

    internal static bool IsLoneVoter(RaftNode raft) =>
        raft.Conf is { IsJoint: false, Voters: [var voter] } && voter == raft.Id;

    internal void OnSoftState(SoftState soft, ulong term, bool leaderChanged)
    {
        _now = new TermView(term, soft.Leader, soft.Role);
        if (leaderChanged && soft.Leader != default)
            Volatile.Write(ref _leaderChanges, _leaderChanges + 1);
    }

    internal void OnRemoved() => _isRemoved = true;

    internal void OnLastEntry(EntryId last)
    {
        LogTip tip = _tip.Id.Term == last.Term ? _tip : new LogTip(last.Term);
        tip.MoveTo(last.Index);
        _tip = tip;
    }

    internal void Publish(RaftNode raft, ulong applied, ulong ownTermStart)
    {
        OnLastEntry(raft.LastEntry);
        if (_now.Term != raft.Term)
            _now = _now with { Term = raft.Term };
        Volatile.Write(ref _committed, raft.Committed);
        Volatile.Write(ref _applied, applied);
        bool isSettled = ownTermStart != 0 && applied >= ownTermStart;
        Volatile.Write(ref _settledTerm, isSettled ? raft.Term : 0);

        if (!IsLoneVoter(raft))
            _aloneSince = ulong.MaxValue;
        else if (_aloneSince == ulong.MaxValue)
            _aloneSince = raft.Committed;
        _readsLocally = isSettled && applied >= _aloneSince;
    }

    // There is one object per term, so that a reader gets a matching pair and an append allocates nothing.
    private sealed class LogTip(ulong term)
    {
        private ulong _index;

        public EntryId Id => new(term, Volatile.Read(ref _index));

        public void MoveTo(ulong index) => Volatile.Write(ref _index, index);
    }
}
