namespace Kv.Raft;

/// <summary>The mode in which a leader replicates to a follower.</summary>
public enum ProgressState
{
    /// <summary>The match index is unknown. The leader sends one append at a time until one is accepted.</summary>
    Probe,

    /// <summary>The logs match. The leader pipelines appends within the limits of <see cref="Inflights"/>.</summary>
    Replicate,

    /// <summary>The follower needs compacted entries. No appends are sent until the snapshot has arrived or failed.
    /// </summary>
    Snapshot,
}

/// <summary>A leader's view of one member's log. During an election it also holds that member's vote.
/// <code>
///   acknowledged        in flight          not yet sent
/// ───────────────┤ Match ........ Next ├─────────────── last index
/// </code>
/// Match is confirmed and only grows. Next is optimistic and moves back after a rejection or a loss.</summary>
internal sealed class Progress(NodeId id, Inflights inflights)
{
    // The highest commit index sent to the follower. It is lowered when the appends that carried it may have been lost.
    private ulong _sentCommit;

    private bool _isFlowPaused;

    public NodeId Id => id;

    public bool IsLearner { get; set; }

    public ProgressState State { get; private set; } = ProgressState.Probe;

    public ulong Match { get; private set; }

    public ulong Next { get; private set; } = 1;

    public ulong PendingSnapshot { get; private set; }

    /// <summary>Whether the member has responded since the last quorum check.</summary>
    public bool IsActive { get; set; }

    /// <summary>Whether the member is replicating from the log, or was until very recently.</summary>
    public bool IsFollowing =>
        State == ProgressState.Replicate || (State == ProgressState.Probe && IsActive && Match > 0);

    /// <summary>Whether the member has stopped responding, or has accepted no append in this term.</summary>
    public bool IsSilent => State == ProgressState.Probe && !IsFollowing;

    public long SilentTicks { get; private set; }

    /// <summary>Whether the member's last heartbeat response reported a slow or stalled disk, or its stop.</summary>
    public bool HasSlowDisk { get; set; }

    /// <summary>The priority in the member's last heartbeat response.</summary>
    public ulong Priority { get; set; }

    /// <summary>To how many voters the member had no connection at that time.</summary>
    public ulong UnreachedVoters { get; set; }

    /// <summary>Whether a heartbeat response has come in this round of <see cref="PreferredHandover"/>.</summary>
    public bool HasAnswered { get; set; }

    /// <summary>The number of such rounds in a row in which the member could have led.</summary>
    public int SoundRounds { get; set; }

    public CampaignTurn Turn { get; set; }

    /// <summary>Whether to send an append even if there are no new entries.</summary>
    public bool IsProbeDue { get; set; }

    /// <summary>Whether the member acknowledged an index beyond the leader's log. Its responses are then ignored for
    /// the rest of the term: once the leader's log grows, the same indexes may hold different entries.</summary>
    public bool IsAhead { get; set; }

    /// <summary>The member's vote in the current election; null if it has not answered.</summary>
    public bool? Vote { get; set; }

    /// <summary>The last ReadIndex round whose heartbeat the member has answered; see <see cref="ReadOnlyQueue"/>.
    /// </summary>
    public ulong AckedRound { get; set; }

    public int InflightCount => inflights.Count;

    public bool IsPaused => IsAhead || State == ProgressState.Snapshot || _isFlowPaused;

    /// <summary>Whether too many appends are in flight, so that the next one must be empty. The empty append makes the
    /// follower repeat an acknowledgement that may have been lost.</summary>
    public bool IsThrottled => State == ProgressState.Replicate && inflights.IsFull;

    /// <summary>Resets the progress at the start of a term.</summary>
    public void Reset(ulong next)
    {
        SetState(ProgressState.Probe);
        Match = 0;
        Next = next;
        IsActive = false;
        IsProbeDue = false;
        IsAhead = false;
        Vote = null;
        (HasAnswered, SoundRounds, Turn) = (false, 0, CampaignTurn.Any);
        AckedRound = 0;
        SilentTicks = 0;
        _sentCommit = 0;
    }

    public void OnTick() => SilentTicks = IsSilent ? SilentTicks + 1 : 0;

    public void BecomeProbe()
    {
        ulong next = State == ProgressState.Snapshot ? Math.Max(Match, PendingSnapshot) + 1 : Match + 1;
        SetState(ProgressState.Probe);
        SetNext(next);
    }

    public void BecomeReplicate()
    {
        SetState(ProgressState.Replicate);
        Next = Match + 1;
    }

    public void BecomeSnapshot(ulong index)
    {
        SetState(ProgressState.Snapshot);
        PendingSnapshot = index;
        Next = index + 1;
        _sentCommit = index;
    }

    /// <summary>Forgets the pending snapshot, so that it is retried.</summary>
    public void FailSnapshot() => PendingSnapshot = 0;

    /// <summary>Stops sending appends until the follower responds.</summary>
    public void Pause() => _isFlowPaused = true;

    public void Resume() => _isFlowPaused = false;

    /// <summary>Whether sending the commit index would advance the follower's. A follower cannot commit beyond the
    /// entries that it has been sent.</summary>
    public bool LacksCommit(ulong committed) => committed > _sentCommit && _sentCommit < Next - 1;

    public void OnAppendSent(int entries, long bytes, ulong committed)
    {
        if (State == ProgressState.Replicate)
        {
            if (entries > 0)
            {
                Next += (ulong)entries;
                inflights.Add(Next - 1, bytes);
            }

            _isFlowPaused = inflights.IsFull;
        }
        else
        {
            Invariant.Require(State == ProgressState.Probe);
            _isFlowPaused = true;
        }

        IsProbeDue = false;
        _sentCommit = committed;
    }

    /// <summary>Records that the follower's log matches up to <paramref name="index"/>. Returns false if that was
    /// already known.</summary>
    public bool TryAdvance(ulong index)
    {
        if (index <= Match)
            return false;

        Match = index;
        Next = Math.Max(Next, index + 1);
        _isFlowPaused = false;
        return true;
    }

    /// <summary>Handles an accepted append: frees its in-flight slots, or switches the follower to Replicate.
    /// </summary>
    public void OnAccepted(ulong index, ulong firstKept)
    {
        if (State == ProgressState.Replicate)
            inflights.FreeThrough(index);
        else if (State == ProgressState.Probe || Match + 1 >= firstKept)
            BecomeReplicate(); // also ends Snapshot state if the log has the next entry
    }

    /// <summary>Lowers Next after the follower rejected the append that follows index <paramref name="rejected"/>.
    /// Returns false for a stale rejection.</summary>
    public bool TryBackOff(ulong rejected, ulong hint)
    {
        if (State == ProgressState.Replicate)
        {
            if (rejected <= Match)
                return false;
            SetNext(Match + 1);
            return true;
        }

        // Only one probe is in flight, so a rejection of another index is stale. So is a rejection of an index known to
        // match.
        if (Next - 1 != rejected || rejected <= Match)
            return false;

        SetNext(Math.Max(Math.Min(rejected, hint + 1), Match + 1));
        _isFlowPaused = false;
        return true;
    }

    private void SetState(ProgressState state)
    {
        State = state;
        PendingSnapshot = 0;
        _isFlowPaused = false;
        inflights.Clear();
    }

    private void SetNext(ulong next)
    {
        Next = next;
        _sentCommit = Math.Min(_sentCommit, next - 1);
    }
}
