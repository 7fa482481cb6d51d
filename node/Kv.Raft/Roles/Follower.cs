namespace Kv.Raft;

/// <summary>Handles messages from the current leader. Responses about the log wait until it is on disk. Heartbeat
/// responses say nothing about the log, so they are sent immediately.</summary>
internal sealed class Follower(RaftState state)
{
    // Each append queues a write, even if it is empty. A stalled node drops further appends, and the leader resends.
    private const int StalledWritesMax = 1024;

    private (ulong Term, ulong Index) _accepted;

    private RaftLog Log => state.Log;

    public void OnAppend(Message message)
    {
        if (!IsWellFormed(message) || (state.Disk == DiskState.Stalled && state.Writes.Count >= StalledWritesMax))
            return;

        ReadOnlySpan<Entry> entries = message.Entries.Span;
        var previous = new EntryId(message.LogTerm, message.Index);
        if (message.Index <= Log.Committed && Log.TryFindCommittedConflict(previous, entries, out ulong foreign))
        {
            // Do not respond: the leader would wrongly count this node as a replica of its own entries.
            state.Contradict(ContradictionKind.CommittedDiffers, message.From, foreign);
            return;
        }

        if (message.Index < Log.Committed)
        {
            Accept(message.From, Log.Committed); // usually a stale message
            return;
        }

        if (Log.TryAppend(previous, entries, state.Dropped))
        {
            ulong last = message.Index + (ulong)entries.Length;
            bool commits = Log.TryCommit(Math.Min(message.Commit, last)); // later entries may not match

            // Every write is followed by an append that only tells the commit index, and the response to it would
            // repeat the last one. If that one was lost, the leader asks again, with no new commit index.
            if (!commits || !entries.IsEmpty || _accepted != (state.Term, last))
                Accept(message.From, last);
            return;
        }

        // Hint at the last entry that may match the leader's log (see FindConflict). One rejection then skips a whole
        // term of conflicting entries instead of one entry (§5.3).
        EntryId hint = Log.FindConflict(Math.Min(message.Index, Log.LastIndex), message.LogTerm);
        state.Outbox.SendAfterPersist(new Message
        {
            Type = MessageType.AppendResponse,
            To = message.From,
            From = state.Id,
            Term = state.Term,
            Index = message.Index,
            Reject = true,
            RejectHint = hint.Index,
            LogTerm = hint.Term,
        });
    }

    public void OnHeartbeat(Message message)
    {
        if (message.Commit > Log.LastIndex)
            state.Contradict(ContradictionKind.EntryIsMissing, message.From, message.Commit);
        else
            Log.TryCommit(message.Commit);
        state.KeepFrom = message.Index;
        state.Outbox.Send(new Message
        {
            Type = MessageType.HeartbeatResponse,
            To = message.From,
            From = state.Id,
            Term = state.Term,
            Context = message.Context,
            Reject = state.Disk != DiskState.Healthy || state.Rank.IsLeaving,
            Index = state.IsApplyBehind ? 0 : state.Rank.Priority,
            RejectHint = state.UnreachedVoters,
        });
    }

    public void OnReadIndex(ulong context, ulong index)
    {
        // A leader answers with an entry of its own term. If this log has committed that far without one, it holds
        // another history, and the read must not be served from it.
        if (index > Log.Committed || Log.LastId.Term == state.Term)
            state.ReadStates.Add(new ReadState(context, index));
    }

    public void OnSnapshot(Message message)
    {
        if (message.Snapshot is { } snapshot)
            Accept(message.From, TryRestore(snapshot) ? Log.LastIndex : Log.Committed);
    }

    private bool TryRestore(Snapshot snapshot)
    {
        if (snapshot.Id.Index <= Log.Committed)
            return false;

        // Ignore a snapshot whose membership does not include this node.
        ConfState conf = snapshot.Conf;
        if (!conf.Voters.Contains(state.Id) && !conf.Learners.Contains(state.Id)
            && !conf.VotersOutgoing.Contains(state.Id))
        {
            return false;
        }

        if (Log.Contains(snapshot.Id))
        {
            // The log already has every entry that the snapshot covers, so only advance the commit index.
            Log.TryCommit(snapshot.Id.Index);
            return false;
        }

        Log.Restore(snapshot, state.Dropped);
        state.Tracker.Switch(conf, Log.LastIndex);
        return true;
    }

    private void Accept(NodeId leader, ulong index)
    {
        _accepted = (state.Term, index);
        state.Outbox.SendAfterPersist(new Message
        {
            Type = MessageType.AppendResponse,
            To = leader,
            From = state.Id,
            Term = state.Term,
            Index = index,
        });
    }

    /// <summary>Whether the indexes are consecutive, and the terms never decrease or exceed the leader's term.
    /// </summary>
    private static bool IsWellFormed(Message message)
    {
        var previous = new EntryId(message.LogTerm, message.Index);
        foreach (ref readonly Entry entry in message.Entries.Span)
        {
            if (entry.Index != previous.Index + 1 || entry.Term < previous.Term)
                return false;
            previous = entry.Id;
        }

        return previous.Term <= message.Term;
    }
}
