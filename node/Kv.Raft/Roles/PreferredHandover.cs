namespace Kv.Raft;

/// <summary>Moves the leadership to the steady voter with the highest priority. Followers report their priority in
/// heartbeat responses, and etcd's count as zero. Votes do not depend on it, so any member can still win.</summary>
internal sealed class PreferredHandover(RaftState state, Leader leader)
{
    // All times are in rounds, which last half an election timeout.
    private const int SteadyRounds = 10;

    // A requested transfer has a reason, such as a restart of the preferred member.
    private const int HoldRounds = 120;

    // The pause doubles with each attempt, also across terms: a member may take the leadership and lose it again.
    private const int PauseRoundsMin = 20;
    private const int PauseRoundsMax = 1280;

    private int _ticks;
    private long _round;
    private long _heldUntil;
    private long _pausedUntil;
    private int _pauseRounds;
    private ulong _committedBefore;
    private NodeId _tried;
    private Succession _reported;

    /// <summary>Call when the node becomes a candidate.</summary>
    public void OnCampaign(bool isTransfer)
    {
        _heldUntil = isTransfer ? _round + HoldRounds : 0;
        _reported = Succession.None;
        state.Rank.Heir = NodeId.None;
    }

    /// <summary>Called on each tick, in any role. Returns the member to transfer leadership to, or none.</summary>
    public NodeId Tick()
    {
        if (++_ticks < Math.Max(state.Options.ElectionTicks / 2, 2 * state.Options.HeartbeatTicks))
            return NodeId.None;
        _ticks = 0;
        _round++;
        ulong due = _committedBefore;
        (_committedBefore, state.IsApplyBehind) = (state.Log.Committed, state.Log.Applied < due);
        if (state.Role != RaftRole.Leader)
            return NodeId.None;

        (Progress? highest, Progress? heir) = Survey(due);
        AssignTurns(heir?.Priority ?? 0);
        state.Rank.Heir = heir is { Priority: > 0 } ? heir.Id : NodeId.None;
        ulong own = state.Rank.Priority;
        if (highest is null || highest.Priority <= own)
            return Report(Succession.None, NodeId.None);
        if (heir is null || heir.Priority <= own)
            return Report(Succession.NotSteady, highest.Id);
        if (_round < Math.Max(_heldUntil, _pausedUntil) || leader.TransferTo != NodeId.None)
            return Report(Succession.Holding, heir.Id);

        bool isRecent = _round < _pausedUntil + PauseRoundsMax;
        _pauseRounds = Math.Clamp(isRecent ? 2 * _pauseRounds : 0, PauseRoundsMin, PauseRoundsMax);
        (_pausedUntil, _tried) = (_round + _pauseRounds, heir.Id);
        return Report(Succession.HandingOver, heir.Id);
    }

    private NodeId Report(Succession succession, NodeId voter)
    {
        if (succession != _reported && succession != Succession.None)
            state.Rank.Changed?.Invoke(succession, voter);
        _reported = succession;
        return succession == Succession.HandingOver ? voter : NodeId.None;
    }

    // Returns the follower with the highest priority, and the one among the steady. Equals take turns.
    private (Progress? Highest, Progress? Heir) Survey(ulong due)
    {
        (Progress? highest, Progress? heir) = (null, null);
        foreach (Progress member in state.Tracker.Members)
        {
            bool isSound = member is { HasAnswered: true, HasSlowDisk: false, State: ProgressState.Replicate }
                && member.Match >= due;
            member.SoundRounds = isSound ? Math.Min(member.SoundRounds + 1, SteadyRounds) : 0;
            member.HasAnswered = false;
            if (!IsOtherVoter(member))
                continue;
            if (highest is null || member.Priority > highest.Priority)
                highest = member;
            bool isFit = member.SoundRounds == SteadyRounds && member.UnreachedVoters <= state.UnreachedVoters;
            if (isFit && (heir is null || member.Priority > heir.Priority
                || (member.Priority == heir.Priority && heir.Id == _tried)))
            {
                heir = member;
            }
        }

        return (highest, heir);
    }

    private void AssignTurns(ulong best)
    {
        bool differ = false;
        foreach (Progress member in state.Tracker.Members)
            differ |= IsOtherVoter(member) && member.Priority < best;
        foreach (Progress member in state.Tracker.Members)
            member.Turn = !differ ? CampaignTurn.Any : member.Priority < best ? CampaignTurn.Late : CampaignTurn.Early;
    }

    private bool IsOtherVoter(Progress member) => member.Id != state.Id && !member.IsLearner;
}
