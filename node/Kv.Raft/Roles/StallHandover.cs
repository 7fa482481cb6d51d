namespace Kv.Raft;

/// <summary>Chooses a successor for a leader whose disk has stalled. Such a leader still sends heartbeats, so no
/// follower would campaign. But it applies nothing, so leases would be neither renewed nor expired.
/// <para>A new leader helps only if its disk is better. So the leader appends an empty entry as a probe, and hands over
/// only if a quorum takes it while the stall lasts. If all disks are equally slow, the leader's earlier call completes
/// first. The probe tests only the followers' WALs; they report other slow files in their heartbeat responses.</para>
/// </summary>
internal sealed class StallHandover(RaftState state, Leader leader)
{
    // A transfer that fails holds up writes for one election timeout, so attempts are this many timeouts apart.
    private const int RetryTimeouts = 4;

    private ulong _probeIndex;
    private int _pauseTicks;
    private int _turn;

    public void Reset()
    {
        _probeIndex = 0;
        _pauseTicks = 0;
    }

    /// <summary>Called on each tick of a leader. Returns the member to transfer leadership to, or none.</summary>
    public NodeId Tick()
    {
        if (state.Disk != DiskState.Stalled || state.Tracker.Conf.Voters.Count < 2)
            Reset();
        else if (_pauseTicks > 0)
            _pauseTicks--;
        else if (_probeIndex == 0)
            Probe();
        else if (HasProbePassed() && leader.TransferTo == NodeId.None)
            return Choose();
        return NodeId.None;
    }

    private void Probe()
    {
        if (leader.Propose(EntryType.Normal, default, tag: null) == ProposeOutcome.Appended)
            _probeIndex = state.Log.LastIndex;
    }

    // A follower that waits for a snapshot cannot take the probe, and a stalled leader cannot send the snapshot. Its
    // successor can, so that follower counts as if it had the probe.
    private bool HasProbePassed() =>
        state.Log.Committed >= _probeIndex
        || state.Tracker.Quorum.Count(member => member.Match >= _probeIndex
            || member is { State: ProgressState.Snapshot, IsActive: true, HasSlowDisk: false }) == VoteResult.Won;

    // The candidates take turns, because one of them may ignore the transfer every time.
    private NodeId Choose()
    {
        NodeId[] candidates = [.. state.Tracker.Conf.Voters.Where(IsCandidate)];
        if (candidates.Length == 0)
            return NodeId.None;
        _probeIndex = 0;
        _pauseTicks = RetryTimeouts * state.Options.ElectionTicks;
        _turn = (_turn + 1) % candidates.Length;
        return candidates[_turn];
    }

    private bool IsCandidate(NodeId voter) =>
        voter != state.Id && state.Tracker.Find(voter) is { HasSlowDisk: false } member && member.Match >= _probeIndex;
}
