namespace Kv.Raft;

/// <summary>Handles terms, timeouts and elections, and switches the node between roles. <see cref="Leader"/> and
/// <see cref="Follower"/> handle the messages of each role.</summary>
internal sealed class Roles
{
    // Pre-vote requests at most this many ticks apart count as simultaneous.
    private const int CollisionTicks = 1;

    // A leader counts as silent after this many heartbeat intervals, which tolerates one late heartbeat.
    private const int SilentHeartbeats = 2;

    // A follower campaigns after this part of its election timeout, if the leader has exited. So a member with a longer
    // timeout leads less often, as in etcd.
    private const int EarlyTimeoutDivisor = 5;

    // A follower whose turn is late waits this many times as long.
    private const int LateFactor = 3;

    // A stalled node waits this many more election timeouts, which gives the others two attempts. It must campaign in
    // the end, because its log may be the only one that can win.
    private const int StalledTimeouts = 4;

    private readonly RaftState _state;
    private readonly Election _election;
    private readonly Follower _follower;
    private readonly Leader _leader;
    private readonly Forwarder _forwarder;
    private readonly StallHandover _handover;
    private readonly PreferredHandover _preference;

    private int _electionElapsed;
    private int _heartbeatElapsed;
    private int _electionTimeout;
    private int _askedElapsed;
    private CampaignTurn _turn;

    // The leader whose process appears to have exited. Cleared when this node hears from any leader.
    private NodeId _ended;

    public Roles(RaftState state, Leader leader, Forwarder forwarder)
    {
        _state = state;
        _election = new Election(state);
        _follower = new Follower(state);
        _leader = leader;
        _forwarder = forwarder;
        _handover = new StallHandover(state, leader);
        _preference = new PreferredHandover(state, leader);
        BecomeFollower(Term, NodeId.None);
    }

    private NodeId Id => _state.Id;

    private ulong Term => _state.Term;

    private RaftRole Role => _state.Role;

    private IRaftTrace? Trace => _state.Options.Trace;

    private int DiskDelayTicks => _state.Disk switch
    {
        DiskState.Stalled => StalledTimeouts * _state.Options.ElectionTicks,
        DiskState.Slow => _state.Options.ElectionTicks,
        _ => 0,
    };

    // The random part of the timeout, squeezed into its first quarter or its second half. In its very first tick, a
    // follower whose ticks come later would still ignore the request.
    private int TimeoutTicks => _turn switch
    {
        CampaignTurn.Early => ((_electionTimeout + (3 * _state.Options.ElectionTicks)) / 4) + 1,
        CampaignTurn.Late => (_electionTimeout / 2) + _state.Options.ElectionTicks,
        _ => _electionTimeout,
    };

    public void Tick()
    {
        _electionElapsed++;
        _askedElapsed++;
        _state.Held.OnTick();
        if (_preference.Tick() is var preferred && preferred != NodeId.None)
            BeginTransfer(preferred);
        if (Role == RaftRole.Leader)
        {
            TickLeader();
        }
        else if (_electionElapsed >= TimeoutTicks + DiskDelayTicks && CanCampaign())
        {
            _electionElapsed = 0;
            DrawElectionTimeout();
            Trace?.OnDecided(RaftDecision.ElectionTimedOut, _state.Leader);
            Campaign();
        }
    }

    public void Step(Message message)
    {
        if (!message.IsSane || !IsForThisTerm(message))
            return;

        if (message.Type is MessageType.Vote or MessageType.PreVote)
        {
            if (_election.OnRequest(message))
                _electionElapsed = 0;
            else if (message.Type == MessageType.PreVote)
                OnPreVote(message);
        }
        else if (Role == RaftRole.Leader)
        {
            StepLeader(message);
        }
        else
        {
            StepOther(message);
        }
    }

    public bool Campaign()
    {
        if (Role == RaftRole.Leader || !CanCampaign() || _state.Log.HasUnappliedConfChange())
            return false;

        if (_state.Options.PreVote)
            BecomePreCandidate();
        else
            BecomeCandidate(isTransfer: false);
        return true;
    }

    /// <summary>Handles a refused connection. If the leader refuses connections and is also silent, its process has
    /// exited, so this node starts a pre-vote without waiting for the election timeout as etcd does. It retries on each
    /// report until the others have noticed too, and it grants their pre-votes. A false report is harmless: followers
    /// that still hear the leader ignore pre-votes.</summary>
    public void OnRefused(NodeId id)
    {
        bool isLeader = id == (Role == RaftRole.PreCandidate ? _ended : _state.Leader);
        int silentTicks = SilentHeartbeats * _state.Options.HeartbeatTicks;
        bool isSilent = _electionElapsed >= silentTicks;
        if (id == NodeId.None || id == Id || !isLeader || !isSilent || !_state.Options.PreVote)
            return;

        // The election timer keeps running, so if the pre-vote fails, this node still campaigns at the usual time.
        _ended = id;
        Trace?.OnDecided(RaftDecision.LeaderRefusesConnections, id);
        int waitTicks = Math.Max(silentTicks, _state.Options.ElectionTicks / EarlyTimeoutDivisor);
        bool isDue = _electionElapsed >= (_turn == CampaignTurn.Late ? LateFactor * waitTicks : waitTicks);
        if (isDue && CanCampaign() && _state.Disk == DiskState.Healthy && !_state.Log.HasUnappliedConfChange())
            BecomePreCandidate();
    }

    /// <summary>Counts this node's own vote, now that it is on disk.</summary>
    public void OnPersisted(in PendingWrite write)
    {
        if (Role == RaftRole.Candidate && write.Term == Term && write.Vote == Id)
            OnVote(Id, isGranted: true);
    }

    /// <summary>Becomes a follower with no known leader.</summary>
    public void StepDown() => BecomeFollower(Term, NodeId.None);

    /// <summary>Checks the message's term, and adopts it if it is newer (§5.1). Returns false if the message must be
    /// ignored.</summary>
    private bool IsForThisTerm(Message message)
    {
        if (message.Term == 0)
            return message.Type is MessageType.Propose or MessageType.ReadIndex or MessageType.TransferLeader;
        if (message.Term > Term)
            return IsForLaterTerm(message);
        if (message.Term < Term)
            AnswerFromLaterTerm(message);
        return message.Term == Term;
    }

    private bool IsForLaterTerm(Message message)
    {
        bool asksForVote = message.Type is MessageType.Vote or MessageType.PreVote;
        if (asksForVote && HasLease && !Election.IsTransfer(message))
        {
            Trace?.OnDecided(RaftDecision.IgnoredVoteRequest, message.From);
            return false; // The candidate lost contact, but the leader is alive (thesis §4.2.3).
        }

        // Pre-vote requests and grants carry a term that may never start, so do not adopt it.
        bool isHypothetical = message.Type == MessageType.PreVote
            || (message.Type == MessageType.PreVoteResponse && !message.Reject);
        if (!isHypothetical)
            BecomeFollower(message.Term, IsFromLeader(message) ? message.From : NodeId.None);
        return true;
    }

    /// <summary>Informs a sender with an older term of the current term. Otherwise a stale leader might never learn of
    /// it: its followers ignore vote requests during the leader lease, and with PreVote this node sends none.
    /// </summary>
    private void AnswerFromLaterTerm(Message message)
    {
        if (message.Type == MessageType.PreVote)
        {
            _election.Refuse(message);
        }
        else if (message.Type is MessageType.Append or MessageType.Heartbeat
            && (_state.Options.CheckQuorum || _state.Options.PreVote))
        {
            _state.Outbox.SendAfterPersist(new Message
            {
                Type = MessageType.AppendResponse,
                To = message.From,
                From = Id,
                Term = Term,
            });
        }
    }

    private bool HasLease =>
        _state.Options.CheckQuorum
        && _state.Leader != NodeId.None
        && _ended == NodeId.None
        && _electionElapsed < _state.Options.ElectionTicks;

    private static bool IsFromLeader(Message message) =>
        message.Type is MessageType.Append or MessageType.Heartbeat or MessageType.Snapshot;

    private void StepLeader(Message message)
    {
        switch (message.Type)
        {
            case MessageType.AppendResponse:
                _leader.OnAppendResponse(message);
                break;
            case MessageType.HeartbeatResponse:
                _leader.OnHeartbeatResponse(message);
                break;
            case MessageType.Propose:
                _leader.OnPropose(message);
                break;
            case MessageType.ReadIndex when ReadContext.TryGet(message, out ReadOnlyMemory<byte> context):
                _leader.OnReadIndex(message, context);
                break;
            case MessageType.TransferLeader:
                BeginTransfer(message.From);
                break;
            default:
                break; // late, or meant for another role
        }
    }

    private void StepOther(Message message)
    {
        if (IsFromLeader(message))
        {
            StepFollower(message);
            return;
        }

        switch (message.Type)
        {
            case MessageType.VoteResponse when Role == RaftRole.Candidate:
            case MessageType.PreVoteResponse when Role == RaftRole.PreCandidate && IsForThisPreVote(message):
                OnVote(message.From, isGranted: !message.Reject);
                break;
            case MessageType.TimeoutNow when Role == RaftRole.Follower && CanCampaign():
                // The leader requested this election, so skip the pre-vote.
                if (_state.Disk != DiskState.Stalled && !_state.Log.HasUnappliedConfChange())
                    BecomeCandidate(isTransfer: true);
                break;
            case MessageType.ReadIndexResponse when ReadContext.TryGetNumber(message, out ulong? context):
                _follower.OnReadIndex(context.Value, message.Index);
                break;
            case MessageType.Propose:
                _forwarder.RelayProposals(message);
                break;
            case MessageType.ReadIndex or MessageType.TransferLeader:
                _forwarder.Relay(message);
                break;
            default:
                break; // late, or meant for another role
        }
    }

    private void StepFollower(Message message)
    {
        if (Role != RaftRole.Follower)
            BecomeFollower(Term, message.From); // another node won the election
        _electionElapsed = 0;
        _state.Leader = message.From;
        _ended = NodeId.None;
        if (message is { Type: MessageType.Heartbeat, LogTerm: <= (ulong)CampaignTurn.Late })
            _turn = (CampaignTurn)message.LogTerm;

        if (message.Type == MessageType.Append)
            _follower.OnAppend(message);
        else if (message.Type == MessageType.Heartbeat)
            _follower.OnHeartbeat(message);
        else
            _follower.OnSnapshot(message);
    }

    /// <summary>Speeds up elections, for which etcd relies only on random timeouts. Both rules are safe because
    /// pre-votes are not binding.
    ///
    /// Two simultaneous pre-candidates would split the vote, so the one with the older log, or else the lower ID,
    /// withdraws.
    ///
    /// If the requester's log is behind, this node cannot vote for it and campaigns at once itself. It does not do so
    /// while it has a live leader, because the requester may just have missed the last election.</summary>
    private void OnPreVote(Message request)
    {
        int order = new EntryId(request.LogTerm, request.Index).CompareTo(_state.Log.LastId);
        bool hasJustAsked = Role == RaftRole.PreCandidate && _askedElapsed <= CollisionTicks;
        bool mayAsk = Role == RaftRole.Follower && !HasLease && _state.Options is { PreVote: true, CheckQuorum: true };
        if (hasJustAsked && (order > 0 || (order == 0 && request.From.Value > Id.Value)))
        {
            Trace?.OnDecided(RaftDecision.YieldedToOtherCandidate, request.From);
            BecomeFollower(Term, NodeId.None);
        }
        else if (order < 0 && mayAsk)
        {
            _electionElapsed = Math.Max(_electionElapsed, TimeoutTicks);
        }
    }

    // A granted pre-vote carries the proposed term, so grants for an earlier term can be ignored.
    private bool IsForThisPreVote(Message response) => response.Term == (response.Reject ? Term : Term + 1);

    private void OnVote(NodeId voter, bool isGranted)
    {
        VoteResult result = _election.Record(voter, isGranted);
        if (result == VoteResult.Lost)
            BecomeFollower(Term, NodeId.None);
        else if (result == VoteResult.Won && Role == RaftRole.PreCandidate)
            BecomeCandidate(isTransfer: false);
        else if (result == VoteResult.Won)
            BecomeLeader();
    }

    // A node does not campaign until its snapshot is installed, because its membership may be out of date.
    private bool CanCampaign() => _state.Tracker.SelfIsVoter && !_state.Log.IsRestoring;

    private void TickLeader()
    {
        if (_electionElapsed >= _state.Options.ElectionTicks)
        {
            _electionElapsed = 0;
            _leader.AbortTransfer(); // the transfer timed out
            if (_state.Options.CheckQuorum && !_leader.CheckQuorum())
            {
                Trace?.OnDecided(RaftDecision.QuorumLost, NodeId.None);
                BecomeFollower(Term, NodeId.None);
                return;
            }
        }

        NodeId successor = _handover.Tick();
        if (successor != NodeId.None)
        {
            Trace?.OnDecided(RaftDecision.DiskStalled, successor);
            BeginTransfer(successor);
        }

        _heartbeatElapsed++;
        if (_heartbeatElapsed >= _state.Options.HeartbeatTicks)
        {
            _heartbeatElapsed = 0;
            _leader.SendHeartbeats();
            _leader.LeaveJointIfDue();
        }
    }

    public void BeginTransfer(NodeId to)
    {
        NodeId before = _leader.TransferTo;
        _leader.BeginTransfer(to);
        if (_leader.TransferTo != before)
            _electionElapsed = 0; // give the transfer a full election timeout
    }

    private void BecomeFollower(ulong term, NodeId leader)
    {
        Reset(term);
        _state.Leader = leader;
        SetRole(RaftRole.Follower);
    }

    private void BecomePreCandidate()
    {
        // A pre-vote changes neither the term nor the vote.
        SetRole(RaftRole.PreCandidate);
        _state.Leader = NodeId.None;
        _askedElapsed = 0;
        _election.Forget();
        _election.AskPreVotes();
        OnVote(Id, isGranted: true);
    }

    private void BecomeCandidate(bool isTransfer)
    {
        Reset(Term + 1);
        _preference.OnCampaign(isTransfer);
        _state.Vote = Id; // counts once it is on disk: see OnPersisted
        SetRole(RaftRole.Candidate);
        _election.AskVotes(isTransfer);
    }

    private void BecomeLeader()
    {
        Invariant.Require(Role == RaftRole.Candidate);
        Reset(Term);
        _state.Leader = Id;
        SetRole(RaftRole.Leader);
        _leader.BeginLeading();
    }

    private void SetRole(RaftRole role)
    {
        _state.Role = role;
        Trace?.OnRoleChanged(role, Term, _state.Log.LastId);
    }

    private void Reset(ulong term)
    {
        Invariant.Require(term >= Term);
        if (term != Term)
        {
            _state.Term = term;
            _state.Vote = NodeId.None;
        }

        _state.Leader = NodeId.None;
        _ended = NodeId.None;
        _electionElapsed = 0;
        _turn = CampaignTurn.Any;
        _heartbeatElapsed = 0;
        DrawElectionTimeout();
        _leader.Reset();
        _handover.Reset();
        _state.Tracker.Reset(_state.Log.LastIndex);
    }

    // Randomized, so that one follower usually campaigns before the others (§5.2).
    private void DrawElectionTimeout()
    {
        int ticks = _state.Options.ElectionTicks;
        _electionTimeout = ticks + _state.Options.Random.Next(ticks);
    }
}
