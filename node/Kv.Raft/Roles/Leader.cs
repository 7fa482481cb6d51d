namespace Kv.Raft;

/// <summary>Implements the leader role. Events only update its state; <see cref="Flush"/> sends the resulting messages
/// once per output.</summary>
internal sealed class Leader
{
    private const int WaitingChangesMax = 16;

    private readonly RaftState _state;
    private readonly AppendSender _sender;
    private readonly LeaderReads _reads;

    // Forwarded membership changes that wait for an earlier change to be applied.
    private readonly Queue<Entry> _waitingChanges = new();

    // The log up to this index may contain a membership change. No new change is accepted until this index is applied.
    private ulong _pendingConfIndex;

    private long _uncommittedBytes;

    public Leader(RaftState state, Func<Snapshot> currentSnapshot)
    {
        _state = state;
        _sender = new AppendSender(state, currentSnapshot);
        _reads = new LeaderReads(state);
    }

    /// <summary>The target of the leadership transfer in progress, if any.</summary>
    public NodeId TransferTo { get; private set; }

    private RaftLog Log => _state.Log;

    private bool IsConfPending => _pendingConfIndex > _state.ConfIndex;

    /// <summary>Clears the state left from an earlier term as leader.</summary>
    public void Reset()
    {
        _waitingChanges.Clear();
        _pendingConfIndex = 0;
        _uncommittedBytes = 0;
        TransferTo = NodeId.None;
        _reads.Clear();
    }

    public void BeginLeading()
    {
        if (_state.Tracker.Self is { } self)
        {
            self.BecomeReplicate();
            self.TryAdvance(Log.Persisted);
            self.IsActive = true;
        }

        // Assume that any existing entry may be a membership change. Scanning the log would only avoid a short delay.
        _pendingConfIndex = Log.LastIndex;

        // Entries of earlier terms can only be committed through an entry of this term, so append an empty one
        // (§5.4.2).
        Append(EntryType.Normal, default, tag: null);
    }

    public ProposeOutcome Propose(EntryType type, ReadOnlyMemory<byte> data, object? tag)
    {
        ProposeOutcome refusal = CanTake(data.Length);
        if (refusal == ProposeOutcome.Appended && type != EntryType.Normal)
            refusal = CanChangeConf(type, data);
        if (refusal != ProposeOutcome.Appended)
            return refusal;

        if (type != EntryType.Normal)
            _pendingConfIndex = Log.LastIndex + 1;
        _uncommittedBytes += data.Length;
        Append(type, data, tag);
        return ProposeOutcome.Appended;
    }

    public void OnPropose(Message message)
    {
        foreach (ref readonly Entry entry in message.Entries.Span)
            TakeForwarded(entry);
    }

    public void OnAppendResponse(Message message)
    {
        if (_state.Tracker.Find(message.From) is not { IsAhead: false } follower)
            return;

        follower.IsActive = true;
        if (message.Reject)
            OnRefused(follower, message);
        else
            OnAccepted(follower, message.Index);
    }

    public void OnHeartbeatResponse(Message message)
    {
        if (_state.Tracker.Find(message.From) is not { IsAhead: false } follower)
            return;

        // The follower is alive, so unanswered appends were lost or delayed. Retry.
        follower.IsActive = true;
        follower.HasSlowDisk = message.Reject;
        follower.UnreachedVoters = message.RejectHint;
        if (follower.Priority != message.Index)
            follower.SoundRounds = 0; // the others' priorities may be about to change too
        (follower.Priority, follower.HasAnswered) = (message.Index, true);
        follower.Resume();
        if (follower.Match < Log.LastIndex || follower.State == ProgressState.Probe)
            follower.IsProbeDue = true;
        _reads.OnHeartbeatResponse(follower, message.Context.Span);
    }

    /// <summary>Counts the leader's own entries towards the quorum, now that they are durable.</summary>
    public void OnPersisted()
    {
        if (_state.Tracker.Self?.TryAdvance(Log.Persisted) == true)
            AdvanceCommit();
    }

    public void OnUnreachable(NodeId id)
    {
        // The appends in flight are probably lost, so stop pipelining.
        if (_state.Tracker.Find(id) is { State: ProgressState.Replicate } follower)
            follower.BecomeProbe();
    }

    public void OnSnapshotSent(NodeId id, bool isSuccess)
    {
        if (_state.Tracker.Find(id) is not { State: ProgressState.Snapshot } follower)
            return;

        if (!isSuccess)
            follower.FailSnapshot();
        follower.BecomeProbe();

        // After a success, wait for the follower's acknowledgement. After a failure, wait for a heartbeat response
        // before retrying.
        follower.Pause();
    }

    public bool TryAskRead(in ReadRequest request) => _reads.TryAsk(request);

    /// <summary>Handles the ReadIndex request of another member.</summary>
    public void OnReadIndex(Message message, ReadOnlyMemory<byte> context)
    {
        var request = new ReadRequest(message.From, Context: 0, context);

        // While the log may hold a membership change that this leader has not applied, other members may already count
        // other voters. Leaving that case to the heartbeats keeps the argument for the shortcut to one membership.
        if (!IsConfPending && _reads.TryAnswerAtOnce(request, askedInTerm: message.LogTerm))
            return;

        _reads.TryAsk(request);
    }

    public void BeginTransfer(NodeId to)
    {
        if (_state.Tracker.Find(to) is not { IsLearner: false } follower || to == TransferTo)
            return;

        TransferTo = NodeId.None;
        if (to == _state.Id)
            return;

        TransferTo = to;
        if (follower.Match == Log.LastIndex)
            SendTimeoutNow(to);
        else
            follower.IsProbeDue = true;
    }

    public void AbortTransfer() => TransferTo = NodeId.None;

    public void SendHeartbeats() => SendHeartbeats(_reads.RepeatedContext());

    /// <summary>Whether a majority has responded since the last check.</summary>
    public bool CheckQuorum()
    {
        if (_state.Tracker.Self is { } self)
            self.IsActive = true;
        bool isActive = _state.Tracker.Quorum.Count(static member => member.IsActive) == VoteResult.Won;
        foreach (Progress member in _state.Tracker.Members)
            member.IsActive = false;
        return isActive;
    }

    public void OnCommittedHandedOut(long dataBytes) =>
        _uncommittedBytes = Math.Max(0, _uncommittedBytes - dataBytes);

    /// <summary>Recomputes the commit index after a membership change, because a smaller quorum may already be reached.
    /// </summary>
    public void OnConfChanged()
    {
        AdvanceCommit();
        if (!_state.Tracker.Conf.Voters.Contains(TransferTo))
            TransferTo = NodeId.None;
    }

    /// <summary>Proposes to leave joint consensus once the change that entered it is applied. Called repeatedly,
    /// because the proposal is rejected during a leadership transfer.</summary>
    public void LeaveJointIfDue()
    {
        if (_state.Tracker.Conf.AutoLeave && !IsConfPending)
            Propose(EntryType.ConfChangeV2, default, tag: null);
    }

    public void Flush()
    {
        while (!IsConfPending && !_state.Tracker.Conf.IsJoint && _waitingChanges.TryDequeue(out Entry change))
            TakeForwarded(change);
        while (TransferTo == NodeId.None && _state.Held.TryTake(out Entry held))
            TakeForwarded(held);

        ReadOnlyMemory<byte> round = _reads.Proceed();
        if (!round.IsEmpty)
            SendHeartbeats(round);
        _sender.SendToAll();
    }

    /// <summary>Proposes an entry that a follower forwarded. A rejected entry is dropped and its client times out, with
    /// two exceptions. During a leadership transfer, the entry is buffered for the next leader. And a membership change
    /// is queued while the previous one is pending, because a follower may apply that one first and let its client
    /// request the next.</summary>
    private void TakeForwarded(in Entry entry)
    {
        ProposeOutcome outcome = Propose(entry.Type, entry.Data, tag: null);
        if (outcome == ProposeOutcome.Transferring)
            _state.Held.Add(entry);
        else if (outcome == ProposeOutcome.ConfChangePending && _waitingChanges.Count < WaitingChangesMax)
            _waitingChanges.Enqueue(entry);
    }

    private ProposeOutcome CanTake(long bytes)
    {
        if (_state.Tracker.Self is null)
            return ProposeOutcome.NoLeader; // not a member any more
        if (TransferTo != NodeId.None)
            return ProposeOutcome.Transferring;

        bool isTooMuch = _uncommittedBytes > 0 && bytes > 0
            && _uncommittedBytes + bytes > _state.Options.UncommittedBytesMax;
        return isTooMuch ? ProposeOutcome.TooManyUncommitted : ProposeOutcome.Appended;
    }

    private ProposeOutcome CanChangeConf(EntryType type, ReadOnlyMemory<byte> data)
    {
        var entry = new Entry(EntryId.Zero, type, data);
        if (!ConfChangeCodec.TryDecode(entry, out ConfChangeV2? change))
            return ProposeOutcome.ConfChangeInvalid;

        // Two changes that are each safe under the same membership can together create disjoint majorities (§6). So
        // each change must be applied before the next is proposed.
        bool isJoint = _state.Tracker.Conf.IsJoint;
        if (IsConfPending || (isJoint && !change.LeavesJoint))
            return ProposeOutcome.ConfChangePending;

        return ConfChanger.TryApply(_state.Tracker.Conf, change, out _)
            ? ProposeOutcome.Appended
            : ProposeOutcome.ConfChangeInvalid;
    }

    private void Append(EntryType type, ReadOnlyMemory<byte> data, object? tag) =>
        Log.Append(new Entry(new EntryId(_state.Term, Log.LastIndex + 1), type, data, tag));

    private void OnRefused(Progress follower, Message message)
    {
        // The hint is the follower's last entry that may match. The leader's own log may rule out more entries.
        ulong hint = message.RejectHint;
        if (message.LogTerm > 0)
            hint = Log.FindConflict(Math.Min(hint, Log.LastIndex), message.LogTerm).Index;
        if (!follower.TryBackOff(message.Index, hint))
            return;

        if (follower.State == ProgressState.Replicate)
            follower.BecomeProbe();
        follower.IsProbeDue = true;
    }

    private void OnAccepted(Progress follower, ulong index)
    {
        if (index > Log.LastIndex)
        {
            // Mark the follower inactive too, so that a leader without a usable majority steps down.
            follower.IsAhead = true;
            follower.IsActive = false;
            _state.Contradict(ContradictionKind.FollowerIsAhead, follower.Id, index);
            return;
        }

        // An accepted probe ends probing even if it does not advance Match.
        bool isNews = follower.TryAdvance(index);
        if (!isNews && !(follower.Match == index && follower.State == ProgressState.Probe))
            return;

        follower.OnAccepted(index, Log.FirstIndex);
        AdvanceCommit();
        if (follower.Id == TransferTo && follower.Match == Log.LastIndex)
            SendTimeoutNow(TransferTo);
    }

    /// <summary>Commits the highest index that a majority has, if its entry is from the current term. An entry from an
    /// earlier term can be replaced even though a majority has it (§5.4.2, figure 8).</summary>
    private void AdvanceCommit()
    {
        ulong agreed = _state.Tracker.Quorum.Agreed(static member => member.Match);
        if (Log.TryTerm(agreed, out ulong term) && term == _state.Term)
            Log.TryCommit(agreed);
    }

    private void SendTimeoutNow(NodeId to) =>
        _state.Outbox.Send(new Message
        {
            Type = MessageType.TimeoutNow,
            To = to,
            From = _state.Id,
            Term = _state.Term,
        });

    private void SendHeartbeats(ReadOnlyMemory<byte> context)
    {
        foreach (Progress member in _state.Tracker.Members)
        {
            if (member.Id == _state.Id)
                continue;

            _state.Outbox.Send(new Message
            {
                Type = MessageType.Heartbeat,
                To = member.Id,
                From = _state.Id,
                Term = _state.Term,
                Index = _state.KeepFrom,
                LogTerm = (ulong)member.Turn,
                Commit = Math.Min(member.Match, Log.Committed), // the follower may lack later entries
                Context = context,
            });
        }
    }
}
