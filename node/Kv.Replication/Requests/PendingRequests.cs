using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Submits proposals to Raft and times them out. The apply thread completes the ones that get applied.
/// A write or membership change that no leader can take waits in one queue, <c>_unsent</c>.
/// <code>
///   Propose ──► RaftNode ──┬─ this member leads ────► appended to the log
///                  ▲       ├─ another member leads ─► forwarded; ForwardedRequests matches the entry by its ID
///      new leader, │       └─ no leader, a transfer, or the leader was lost before the message left
///       each tick  │                │
///                  └── _unsent ◄────┘
/// </code>
/// <para>A proposal that another member forwarded cannot wait here: its client and deadline are on that member, and
/// etcd's protocol has no message to hand it back. Raft keeps it in <c>HeldProposals</c>.</para>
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
    private readonly Queue<Request> _unsent = new();

    // One timer for each request, sent or not, earliest deadline first.
    private Queue<RequestTimer> _timers = new();
    private long _now;

    public void Propose(Proposal proposal) => Submit(new Request(proposal, proposal.Round));

    public void Propose(ConfProposal proposal) => Submit(new Request(proposal));

    /// <summary>Called when a new leader is known.</summary>
    public void OnLeader()
    {
        HashSet<Request> unsent = [.. _unsent];
        UpdateTimers(timer => timer.Request.Subject is Proposal && !unsent.Contains(timer.Request)
            ? timer with { IsAtFormerLeader = true }
            : timer);
        OfferUnsent();
    }

    /// <summary>Called when the current leader has committed its first entry.</summary>
    public void OnTermCommitted() =>
        UpdateTimers(timer => timer.IsAtFormerLeader && timer.Deadline > _now + graceTicks
            ? timer with { Deadline = _now + graceTicks, IsCutShort = true }
            : timer);

    /// <summary>Handles a proposal that Raft dropped. If it was never sent, it is queued for the next leader. If
    /// another leader's entry overwrote it, its outcome is unknown and it is left to time out.</summary>
    public void OnDropped(in Entry entry)
    {
        bool neverLeft = entry.Id == EntryId.Zero;
        if (entry.Tag is Proposal proposal && neverLeft)
        {
            forwarded.Remove(proposal);
            _unsent.Enqueue(new Request(proposal, proposal.Round));
        }
        else if (entry.Tag is ConfProposal change && neverLeft)
        {
            forwarded.Remove(change);
            _unsent.Enqueue(new Request(change));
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
        Expire();
    }

    private void Submit(Request request)
    {
        if (TryOffer(request))
            _timers.Enqueue(new RequestTimer(request, _now + ticksMax));
    }

    private void UpdateTimers(Func<RequestTimer, RequestTimer> update) =>
        _timers = new Queue<RequestTimer>(_timers.Select(update).OrderBy(timer => timer.Deadline));

    private void OfferUnsent()
    {
        for (int left = _unsent.Count; left > 0; left--)
        {
            Request request = _unsent.Dequeue();
            if (request.IsWaiting)
                TryOffer(request);
        }
    }

    private void Expire()
    {
        var ended = new Completions();
        HashSet<Request>? unsent = null;
        while (_timers.TryPeek(out RequestTimer first) && (first.Deadline <= _now || !first.Request.IsWaiting))
        {
            _timers.Dequeue();
            if (first.Request.Subject is ConfProposal change)
            {
                forwarded.Remove(change);
                change.Finish(reasons.Explain(ticksMax));
            }
            else if (first.Request.Subject is Proposal proposal && proposal.TryClaim(first.Request.Round))
            {
                KvError why = first.IsCutShort ? KvError.TimeoutDueToLeaderFailure : reasons.Explain(ticksMax);
                if (raft.LeaderId == NodeId.None && (unsent ??= [.. _unsent]).Contains(first.Request))
                    why = KvError.TimeoutWithoutLeader;
                forwarded.Remove(proposal);
                proposal.Settle(why, entryMayStillCome: true);
                ended.Add(proposal);
            }
        }

        if (ended.Count > 0)
            ended.Send();
    }

    // Returns false if the proposal was rejected and completed with an error.
    private bool TryOffer(Request request) => request.Subject is Proposal proposal
        ? TryOffer(proposal, request.Round)
        : TryOffer((ConfProposal)request.Subject);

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
                _unsent.Enqueue(new Request(proposal, round));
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
                _unsent.Enqueue(new Request(proposal));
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

    // A Proposal or a ConfProposal. Proposals are pooled, so Round identifies which use of the object is meant.
    private readonly record struct Request(object Subject, long Round = 0)
    {
        public bool IsWaiting =>
            Subject is Proposal proposal ? proposal.IsWaiting(Round) : !((ConfProposal)Subject).Done.IsCompleted;
    }

    // Deadline is in ticks.
    private readonly record struct RequestTimer(
        Request Request, long Deadline, bool IsAtFormerLeader = false, bool IsCutShort = false);
}
