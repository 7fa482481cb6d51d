namespace Kv.Raft;

/// <summary>An etcd-compatible Raft node, implemented as a pure state machine. The owner feeds it events (ticks,
/// messages, proposals, completed writes) and gets the resulting work from <see cref="TakeOutput"/>. The node never
/// blocks, reads a clock or does I/O. It is not thread-safe.
///
/// The owner persists each output and then calls <see cref="OnPersisted"/>. Votes and acknowledgements are sent only
/// after that call, and only then does a leader count its own entries towards a quorum. A crash therefore never loses
/// state that another node relies on.</summary>
public sealed class RaftNode
{
    private readonly RaftState _state;
    private readonly Roles _roles;
    private readonly Leader _leader;
    private readonly Forwarder _forwarder;

    // The membership that the store has applied.
    private ConfState _appliedConf;

    private HardState _givenHardState;
    private SoftState _givenSoftState;

    public RaftNode(RaftOptions options, RestoredState restored)
    {
        Invariant.Require(options.Id != NodeId.None);
        Invariant.Require(options.HeartbeatTicks > 0 && options.ElectionTicks > options.HeartbeatTicks);
        _state = new RaftState(options, restored);
        _leader = new Leader(_state, CurrentSnapshot);
        _forwarder = new Forwarder(_state);
        _roles = new Roles(_state, _leader, _forwarder);
        _appliedConf = restored.Conf;
        _state.AppliedConfIndex = restored.Applied;
        _givenHardState = restored.HardState;
        _givenSoftState = _state.SoftState;
    }

    public NodeId Id => _state.Id;

    public ulong Term => _state.Term;

    public RaftRole Role => _state.Role;

    /// <summary>The leader of this term, as far as known.</summary>
    public NodeId LeaderId => _state.Leader;

    public ulong Committed => _state.Log.Committed;

    public ulong Applied => _state.Log.Applied;

    public EntryId LastEntry => _state.Log.LastId;

    public ulong FirstIndex => _state.Log.FirstIndex;

    /// <summary>The total size of the entries in memory.</summary>
    public long LogBytes => _state.Log.Bytes;

    /// <summary>Returns the index just before the newest <c>bytes</c> bytes of the log.</summary>
    public ulong IndexBeforeLastBytes(long bytes) => _state.Log.IndexBeforeLastBytes(bytes);

    /// <summary>The lowest match index among the followers that replicate from this leader's log; null if there are
    /// none.</summary>
    public ulong? SlowestMatch
    {
        get
        {
            ulong? slowest = null;
            foreach (Progress member in Role == RaftRole.Leader ? _state.Tracker.Members : [])
            {
                if (member.Id != Id && member.IsFollowing)
                    slowest = Math.Min(slowest ?? ulong.MaxValue, member.Match);
            }

            return slowest;
        }
    }

    public LeaderRank Rank => _state.Rank;

    /// <inheritdoc cref="RaftState.KeepFrom"/>
    public ulong KeepFrom
    {
        get => _state.KeepFrom;
        set => _state.KeepFrom = value;
    }

    /// <summary>The current membership. A change takes effect when it is applied.</summary>
    public ConfState Conf => _state.Tracker.Conf;

    public RaftStatus Status => new(
        Id,
        _state.HardState,
        _state.SoftState,
        Applied,
        LastEntry,
        Conf,
        _leader.TransferTo,
        Role == RaftRole.Leader ? [.. _state.Tracker.Members.Select(StatusOf)] : []);

    /// <summary>Advances the logical clock by one tick; see <see cref="RaftOptions.ElectionTicks"/>.</summary>
    public void Tick()
    {
        foreach (Progress member in Role == RaftRole.Leader ? _state.Tracker.Members : [])
            member.OnTick();
        _roles.Tick();
    }

    /// <summary>Returns the lowest match index among the voters that have been silent for less than
    /// <paramref name="ticks"/> and can still catch up from this leader's log; null if there are none.</summary>
    /// <param name="ifUnknown">The index to assume for a voter that has accepted no append in this term.</param>
    public ulong? OldestSilentMatch(long ticks, ulong ifUnknown)
    {
        ulong? oldest = null;
        foreach (Progress member in Role == RaftRole.Leader ? _state.Tracker.Members : [])
        {
            ulong match = member.Match > 0 ? member.Match : ifUnknown;
            if (member.IsSilent && !member.IsLearner && member.SilentTicks < ticks && match + 1 >= FirstIndex)
                oldest = Math.Min(oldest ?? ulong.MaxValue, match);
        }

        return oldest;
    }

    /// <summary>Processes a message from another node. Never throws, whatever the message contains.</summary>
    public void Step(Message message)
    {
        _state.Options.Trace?.OnReceived(message);
        _roles.Step(message);
    }

    /// <summary>Starts an election now. Returns false if this node may not campaign.</summary>
    public bool Campaign() => _roles.Campaign();

    /// <summary>Proposes an entry. <paramref name="data"/> is not copied and must not be modified.</summary>
    public ProposeOutcome Propose(ReadOnlyMemory<byte> data, object? tag = null) =>
        Propose(EntryType.Normal, data, tag);

    public ProposeOutcome ProposeConfChange(ConfChange change, object? tag = null) =>
        Propose(EntryType.ConfChange, ConfChangeCodec.Encode(change), tag);

    public ProposeOutcome ProposeConfChange(ConfChangeV2 change, object? tag = null) =>
        Propose(EntryType.ConfChangeV2, ConfChangeCodec.Encode(change), tag);

    /// <summary>Applies the membership change at <paramref name="index"/>, and returns the membership to store with
    /// that entry. The owner calls this before it reports the entry as applied. If the owner rejects the change, it
    /// passes the change with its node ID cleared.</summary>
    public ConfState ApplyConfChange(ulong index, ConfChangeV2 change)
    {
        Invariant.Require(index > _state.AppliedConfIndex && index <= _state.Log.HandedOut);
        bool isAllowed = ConfChanger.TryApply(_appliedConf, change, out ConfState? next);
        Invariant.Require(isAllowed);
        _state.AppliedConfIndex = index;
        _appliedConf = next!;

        // While a snapshot is being installed, the snapshot's membership is already in effect.
        if (!_state.Log.IsRestoring)
            Switch(_appliedConf);
        return _appliedConf;
    }

    /// <summary>Requests the index for a linearizable read. The result appears in <see cref="Output.ReadStates"/>.
    /// Requests can be lost, so retry after a timeout or a leader change. Returns false if there is no leader, or if
    /// too many requests are pending.</summary>
    public bool ReadIndex(ulong context)
    {
        if (Role == RaftRole.Leader)
            return _leader.TryAskRead(new ReadRequest(Id, context, RemoteContext: default));
        if (_state.Leader == NodeId.None)
            return false;

        _forwarder.ForwardRead(ReadContext.ToEntries(context));
        return true;
    }

    /// <summary>Starts a leadership transfer to another voter. The leader aborts it after one election timeout.
    /// </summary>
    public void TransferLeader(NodeId to)
    {
        if (Role == RaftRole.Leader)
            _roles.BeginTransfer(to);
        else if (_state.Leader != NodeId.None)
            _forwarder.ForwardTransfer(to);
    }

    /// <summary>Fills <paramref name="output"/> with the work accumulated since the last call. Returns false if there
    /// is none.</summary>
    public bool TakeOutput(Output output)
    {
        output.Clear();
        if (Role == RaftRole.Leader)
            _leader.Flush();
        _forwarder.Flush();

        _state.Log.TakeUnwritten(output);
        TakeStates(output);
        bool isNothingPending = !output.MustSync && _state.Writes.IsEmpty;
        if (output.MustSync || (_state.Outbox.HasMessagesAfterPersist && !isNothingPending))
            output.WriteNumber = _state.Writes.Add(_state.Log.Written, Term, _state.Vote);

        _state.Outbox.MoveTo(output, isNothingPending);
        _leader.OnCommittedHandedOut(
            _state.Log.TakeCommitted(output.Committed, _state.Options.CommittedBytesMax));
        _state.Options.Trace?.OnOutput(output);
        return !output.IsEmpty;
    }

    /// <summary>Reports that all outputs up to this <see cref="Output.WriteNumber"/> are on disk.</summary>
    public void OnPersisted(ulong writeNumber)
    {
        PendingWrite write = _state.Writes.Complete(writeNumber);
        _state.Log.OnPersisted(write.LastIndex);
        if (Role == RaftRole.Leader)
            _leader.OnPersisted();
        else
            _roles.OnPersisted(write);
    }

    /// <summary>Reports that the store has applied all entries up to this index.</summary>
    public void OnApplied(ulong index)
    {
        bool wasRestoring = _state.Log.IsRestoring;
        _state.Log.OnApplied(index);
        if (wasRestoring && !_state.Log.IsRestoring)
        {
            _appliedConf = Conf;
            _state.Options.Trace?.OnSnapshotInstalled(index);
        }

        if (Role == RaftRole.Leader)
            _leader.LeaveJointIfDue();
    }

    /// <summary>Returns false if the index is before the last dropped entry, or after the last entry.</summary>
    public bool TryGetTerm(ulong index, out ulong term) => _state.Log.TryTerm(index, out term);

    /// <summary>The entries in memory. Call after the last output has been taken.</summary>
    public IEnumerable<Entry> ReadLog()
    {
        Invariant.Require(_state.Log.Written == _state.Log.LastIndex && _state.Log.UnwrittenSnapshot is null);
        for (ulong index = FirstIndex; index <= _state.Log.LastIndex; index++)
            yield return _state.Log[index];
    }

    /// <summary>Drops the in-memory log up to an applied index. A follower that still needs those entries gets a
    /// snapshot instead.</summary>
    public void Compact(ulong index) => _state.Log.Compact(index);

    /// <summary>Reports that a message to the given node was definitely lost.</summary>
    public void ReportUnreachable(NodeId id)
    {
        if (Role == RaftRole.Leader)
            _leader.OnUnreachable(id);
    }

    /// <summary>Reports to how many voters this node has no connection. They would not serve while it leads.</summary>
    public void ReportUnreachedVoters(int count) => _state.UnreachedVoters = (ulong)count;

    /// <summary>Reports that the given node refused a connection, which suggests that its process has exited.
    /// </summary>
    public void ReportRefused(NodeId id) => _roles.OnRefused(id);

    /// <summary>Reports the state of this node's disk, which holds until the next report.</summary>
    public void ReportDisk(DiskState state) => _state.Disk = state;

    /// <summary>Reports the result of sending a <see cref="MessageType.Snapshot"/>.</summary>
    public void ReportSnapshot(NodeId id, bool isSuccess)
    {
        if (Role == RaftRole.Leader)
            _leader.OnSnapshotSent(id, isSuccess);
    }

    private ProposeOutcome Propose(EntryType type, ReadOnlyMemory<byte> data, object? tag)
    {
        if (Role == RaftRole.Leader)
            return _leader.Propose(type, data, tag);
        if (_state.Leader == NodeId.None)
            return ProposeOutcome.NoLeader;

        _forwarder.ForwardProposal(type, data, tag);
        return ProposeOutcome.Forwarded;
    }

    private void Switch(ConfState conf)
    {
        _state.Tracker.Switch(conf, _state.Log.LastIndex);
        if (Role != RaftRole.Leader)
            return;

        // A leader that is no longer a voter must step down, because it is not part of any quorum (§6).
        if (_state.Tracker.SelfIsVoter)
            _leader.OnConfChanged();
        else
            _roles.StepDown();
    }

    /// <summary>Describes the snapshot for a follower that needs compacted entries. The owner may send the store at a
    /// later index, and must then update the message.</summary>
    private Snapshot CurrentSnapshot()
    {
        ulong index = _state.ConfIndex;
        bool isKept = _state.Log.TryTerm(index, out ulong term);
        Invariant.Require(isKept);
        return new Snapshot(new EntryId(term, index), Conf);
    }

    private void TakeStates(Output output)
    {
        HardState hard = _state.HardState;
        bool isVoteNew = (hard.Term, hard.Vote) != (_givenHardState.Term, _givenHardState.Vote);
        output.HardState = hard == _givenHardState ? null : hard;
        output.MustSync = isVoteNew || output.Entries.Count > 0 || output.Snapshot is not null;
        output.SoftState = _state.SoftState == _givenSoftState ? null : _state.SoftState;
        _givenHardState = hard;
        _givenSoftState = _state.SoftState;

        output.ReadStates.AddRange(_state.ReadStates);
        output.Dropped.AddRange(_state.Dropped);
        output.Contradictions.AddRange(_state.Contradictions);
        _state.ReadStates.Clear();
        _state.Dropped.Clear();
        _state.Contradictions.Clear();
    }

    private static PeerStatus StatusOf(Progress member) => new(
        member.Id,
        member.IsLearner,
        member.State,
        member.Match,
        member.Next,
        member.IsActive,
        member.IsPaused,
        member.PendingSnapshot,
        member.InflightCount);
}
