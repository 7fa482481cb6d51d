using System.Text;

namespace Kv.Raft;

/// <summary>Requests, grants and counts votes.</summary>
internal sealed class Election(RaftState state)
{
    /// <summary>Marks a vote request as part of a leadership transfer, so that voters ignore the leader lease (Raft
    /// thesis §3.10). etcd uses the same text.</summary>
    private static readonly byte[] Transfer = Encoding.ASCII.GetBytes("CampaignTransfer");

    private static readonly Func<Progress, bool?> VoteOf = static member => member.Vote;

    public static bool IsTransfer(Message request) => request.Context.Span.SequenceEqual(Transfer);

    public void Forget()
    {
        foreach (Progress member in state.Tracker.Members)
            member.Vote = null;
    }

    public VoteResult Record(NodeId voter, bool isGranted)
    {
        if (state.Tracker.Find(voter) is { } member)
            member.Vote ??= isGranted;
        return state.Tracker.Quorum.Count(VoteOf);
    }

    /// <summary>Sends pre-vote requests to all other voters. They change no persistent state, so they need not wait for
    /// the disk.</summary>
    public void AskPreVotes() =>
        ForEachOther(voter => state.Outbox.Send(
            Request(MessageType.PreVote, voter, term: state.Term + 1, context: default)));

    /// <summary>Sends vote requests after the term and the log are on disk. Otherwise the node could crash, campaign in
    /// the same term with a shorter log, and win with a vote granted for the longer one.</summary>
    public void AskVotes(bool isTransfer) =>
        ForEachOther(voter => state.Outbox.SendAfterPersist(
            Request(MessageType.Vote, voter, state.Term, isTransfer ? Transfer : default(ReadOnlyMemory<byte>))));

    /// <summary>Answers a request for a vote or a pre-vote; returns whether a vote was given.</summary>
    public bool OnRequest(Message request)
    {
        bool isPreVote = request.Type == MessageType.PreVote;

        // Grant one vote per term, and none once the term's leader is known. A pre-vote for a later term is not
        // binding, so it is exempt.
        bool isFree = state.Vote == request.From
            || (state.Vote == NodeId.None && state.Leader == NodeId.None)
            || (isPreVote && request.Term > state.Term);

        // A candidate with an outdated log could overwrite committed entries if it became leader (§5.4.1).
        bool isGranted = isFree && new EntryId(request.LogTerm, request.Index) >= state.Log.LastId;
        if (isGranted && !isPreVote)
            state.Vote = request.From;

        // Persist the vote before sending it. Otherwise a crash could let this node vote twice in one term.
        state.Outbox.SendAfterPersist(new Message
        {
            Type = isPreVote ? MessageType.PreVoteResponse : MessageType.VoteResponse,
            To = request.From,
            From = state.Id,
            Term = isGranted ? request.Term : state.Term,
            Reject = !isGranted,
        });
        if (!isGranted)
        {
            state.Options.Trace?.OnDecided(
                isFree ? RaftDecision.CandidateLogIsBehind : RaftDecision.AlreadyVoted, request.From);
        }

        return isGranted && !isPreVote;
    }

    /// <summary>Rejects a pre-vote for an earlier term. The response tells the sender the current term.</summary>
    public void Refuse(Message preVote) =>
        state.Outbox.SendAfterPersist(new Message
        {
            Type = MessageType.PreVoteResponse,
            To = preVote.From,
            From = state.Id,
            Term = state.Term,
            Reject = true,
        });

    private Message Request(MessageType type, NodeId voter, ulong term, ReadOnlyMemory<byte> context)
    {
        EntryId last = state.Log.LastId;
        return new Message
        {
            Type = type,
            To = voter,
            From = state.Id,
            Term = term,
            Index = last.Index,
            LogTerm = last.Term,
            Context = context,
        };
    }

    private void ForEachOther(Action<NodeId> act)
    {
        ConfState conf = state.Tracker.Conf;
        foreach (NodeId voter in conf.Voters.Union(conf.VotersOutgoing).Order())
        {
            if (voter != state.Id)
                act(voter);
        }
    }
}
