using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Submits proposals to Raft and times them out. They are queued in arrival order, which is also deadline
/// order. The apply thread completes the ones that get applied.
/// <para>As in etcd, a request waits for a leader until its deadline instead of failing, which avoids retry storms
/// during an election.</para>
/// <para>Unlike in etcd, a request sent to a former leader times out early. If its entry survived, it precedes the new
/// leader's first entry. So if it has not appeared shortly after that entry commits, it is almost certainly lost.
/// </para></summary>
/// <param name="ticksMax">The request timeout.</param>
/// <param name="graceTicks">How long a request sent to a former leader may wait after the new leader's first commit.
/// </param>
internal sealed class PendingRequests(
    RaftNode raft, ForwardedRequests forwarded, TimeoutReasons reasons, int ticksMax, int graceTicks)
{
    private readonly Queue<Waiter> _proposals = new();
    private readonly Queue<Waiter> _orphans = new(); // sent to a former leader
    private readonly Queue<ConfProposal> _changes = new();

    // Proposals that have not been appended or forwarded, because there is no leader, or because leadership is being
    // transferred.
    private readonly Queue<(Proposal Proposal, long Round)> _unsent = new();
    private readonly Queue<ConfProposal> _unsentChanges = new();
    private long _now;

    public void Propose(Proposal proposal)
    {
        long round = proposal.Round;
        if (TryOffer(proposal, round))
            _proposals.Enqueue(new Waiter(proposal, round, _now + ticksMax));
    }

    public void Propose(ConfProposal proposal)
    {
        proposal.Deadline = _now + ticksMax;
        if (TryOffer(proposal))
            _changes.Enqueue(proposal);
    }

    /// <summary>Called when a new leader is known.</summary>
    public void OnLeader()
    {
        HashSet<Proposal> unsent = [.. _unsent.Select(each => each.Proposal)];
        for (int left = _proposals.Count; left > 0; left--)
        {
            Waiter waiter = _proposals.Dequeue();
            if (waiter.IsWaiting)
                (unsent.Contains(waiter.Proposal) ? _proposals : _orphans).Enqueue(waiter);
        }

        OfferUnsent();
    }

    /// <summary>Called when the current leader has committed its first entry.</summary>
    public void OnTermCommitted()
    {
        for (int left = _orphans.Count; left > 0; left--)
        {
            Waiter orphan = _orphans.Dequeue();
            if (orphan.Deadline > _now + graceTicks)
                orphan = orphan with { Deadline = _now + graceTicks, IsCutShort = true };
            _orphans.Enqueue(orphan);
        }
    }

    // Retries the unsent proposals. Call this whenever a leader may have become available.
    private void OfferUnsent()
    {
        for (int left = _unsent.Count; left > 0; left--)
        {
            (Proposal proposal, long round) = _unsent.Dequeue();
            if (proposal.IsWaiting(round))
                TryOffer(proposal, round);
        }

        for (int left = _unsentChanges.Count; left > 0; left--)
        {
            ConfProposal proposal = _unsentChanges.Dequeue();
            if (!proposal.Done.IsCompleted)
                TryOffer(proposal);
        }
    }

    /// <summary>Handles a proposal that Raft dropped. If it was never sent, it is queued for the next leader. If
    /// another leader's entry overwrote it, its outcome is unknown and it is left to time out.</summary>
    public void OnDropped(in Entry entry)
    {
        bool neverLeft = entry.Id == EntryId.Zero;
        if (entry.Tag is Proposal proposal && neverLeft)
        {
            forwarded.Remove(proposal);
            _unsent.Enqueue((proposal, proposal.Round));
        }
        else if (entry.Tag is ConfProposal change && neverLeft)
        {
            forwarded.Remove(change);
            _unsentChanges.Enqueue(change);
        }
        else if (entry.Tag is ConfProposal replaced)
        {
            replaced.Finish(KvError.Timeout);
        }
    }

    public void OnTick()
    {
        _now++;
        OfferUnsent();
        Expire(_orphans);
        Expire(_proposals);
        while (_changes.TryPeek(out ConfProposal? change) && (change.Done.IsCompleted || change.Deadline <= _now))
        {
            forwarded.Remove(change);
            _changes.Dequeue().Finish(reasons.Explain(ticksMax));
        }
    }

    private void Expire(Queue<Waiter> waiters)
    {
        var ended = new Completions();
        HashSet<(Proposal, long)>? unsent = null;
        while (waiters.TryPeek(out Waiter first) && (first.Deadline <= _now || !first.IsWaiting))
        {
            waiters.Dequeue();
            if (first.Proposal.TryClaim(first.Round))
            {
                KvError why = first.IsCutShort ? KvError.TimeoutDueToLeaderFailure : reasons.Explain(ticksMax);
                if (raft.LeaderId == NodeId.None && (unsent ??= [.. _unsent]).Contains((first.Proposal, first.Round)))
                    why = KvError.TimeoutWithoutLeader;
                forwarded.Remove(first.Proposal);
                first.Proposal.Settle(why, entryMayStillCome: true);
                ended.Add(first.Proposal);
            }
        }

        if (ended.Count > 0)
            ended.Send();
    }

    // Returns false if the proposal was rejected and completed with an error.
    private bool TryOffer(Proposal proposal, long round)
    {
        if (proposal.OnlyInTerm is not 0 and var term)
            return TryOfferIn(term, proposal, round);

        switch (raft.Propose(proposal.Entry, proposal))
        {
            case ProposeOutcome.TooManyUncommitted:
                Refuse(proposal, round, KvError.TooManyRequests);
                return false;
            case ProposeOutcome.Forwarded:
                forwarded.Add(proposal, round);
                return true;
            case ProposeOutcome.NoLeader or ProposeOutcome.Transferring:
                _unsent.Enqueue((proposal, round));
                return true;
            default:
                return true;
        }
    }

    // A decision that a leader made is valid only in its term, because the next leader may have newer information.
    private bool TryOfferIn(ulong term, Proposal proposal, long round)
    {
        bool leads = raft.Role == RaftRole.Leader && raft.Term == term;
        if (leads && raft.Propose(proposal.Entry, proposal) == ProposeOutcome.Appended)
            return true;
        Refuse(proposal, round, leads ? KvError.TooManyRequests : KvError.LeaderChanged);
        return false;
    }

    private bool TryOffer(ConfProposal proposal)
    {
        switch (raft.ProposeConfChange(proposal.Change, proposal))
        {
            case ProposeOutcome.ConfChangePending or ProposeOutcome.ConfChangeInvalid:
                proposal.Finish(KvError.TooManyRequests);
                return false;
            case ProposeOutcome.Forwarded:
                forwarded.Add(proposal);
                return true;
            case ProposeOutcome.NoLeader or ProposeOutcome.Transferring:
                _unsentChanges.Enqueue(proposal);
                return true;
            default:
                return true;
        }
    }

    private static void Refuse(Proposal proposal, long round, KvError error)
    {
        if (!proposal.TryClaim(round))
            return;
        proposal.Settle(error, entryMayStillCome: false);
        var ended = new Completions();
        ended.Add(proposal);
        ended.Send();
    }

    // Proposals are pooled, so Round identifies which use of the object this waiter refers to. Deadline is in ticks.
    private readonly record struct Waiter(Proposal Proposal, long Round, long Deadline, bool IsCutShort = false)
    {
        public bool IsWaiting => Proposal.IsWaiting(Round);
    }
}
