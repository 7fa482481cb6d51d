using System.Buffers.Binary;

namespace Kv.Raft;

/// <summary>Serves ReadIndex requests on the leader. The commit index is safe to read at if this node is still the
/// leader after the request arrived. It confirms that by getting a majority to answer a later heartbeat (Raft §8;
/// ReadOnlySafe in etcd). In a cluster of three voters, a follower's request needs no heartbeat; see
/// <see cref="TryAnswerAtOnce"/>.</summary>
internal sealed class LeaderReads(RaftState state)
{
    private readonly ReadOnlyQueue _queue = new();

    private RaftLog Log => state.Log;

    // A new leader knows the true commit index only after it commits an entry of its own term (§8). This includes a
    // sole voter, whose restored commit index may be too low.
    private bool HasCommittedInTerm => Log.TryTerm(Log.Committed, out ulong term) && term == state.Term;

    public bool TryAsk(in ReadRequest request) => _queue.TryAdd(request);

    /// <summary>Answers a follower's request without a round of heartbeats, if the leader and that follower are a
    /// majority.
    /// <para>A heartbeat response proves that its sender was still in the leader's term after the read began. A request
    /// that carries the leader's term proves the same of its own sender, because a follower sends it after the read
    /// began. Neither member had then voted in a later term, so no later leader can have acknowledged a write before
    /// the read began. node/DESIGN.md has the whole argument, under "Linearizable reads at a follower".</para>
    /// </summary>
    /// <param name="askedInTerm">The follower's term when it sent the request, or zero if it did not say.</param>
    /// <returns>False if the request needs a round of heartbeats.</returns>
    public bool TryAnswerAtOnce(in ReadRequest request, ulong askedInTerm)
    {
        if (askedInTerm != state.Term || !HasCommittedInTerm)
            return false;

        // A follower that is ahead of the leader has another history, so its heartbeat responses do not count either.
        if (state.Tracker.Find(request.From) is not { IsAhead: false })
            return false;
        if (!state.Tracker.Quorum.IsMajority(state.Id, request.From))
            return false;

        Answer(request, Log.Committed);
        return true;
    }

    public void Clear() => _queue.Clear();

    /// <summary>The context for periodic heartbeats. It repeats the latest round, in case that round's heartbeats were
    /// lost.</summary>
    public ReadOnlyMemory<byte> RepeatedContext() => _queue.HasAsked ? Context(_queue.Round) : default;

    /// <summary>Starts a round for the new requests and answers the confirmed ones. Returns the context for a heartbeat
    /// to send now, or empty if none is needed.</summary>
    public ReadOnlyMemory<byte> Proceed()
    {
        ReadOnlyMemory<byte> context = default;
        if (_queue.HasGathered && HasCommittedInTerm)
        {
            _queue.BeginRound(Log.Committed);
            if (state.Tracker.Self is { } self)
                self.AckedRound = _queue.Round;
            if (!state.Tracker.Quorum.IsOnly(state.Id))
                context = Context(_queue.Round);
        }

        if (_queue.HasAsked)
            AnswerProven();
        return context;
    }

    public void OnHeartbeatResponse(Progress from, ReadOnlySpan<byte> context)
    {
        if (context.Length != sizeof(ulong))
            return;

        ulong round = BinaryPrimitives.ReadUInt64LittleEndian(context);
        if (round <= _queue.Round)
            from.AckedRound = Math.Max(from.AckedRound, round);
    }

    private void AnswerProven()
    {
        ulong proven = state.Tracker.Quorum.Agreed(static member => member.AckedRound);
        while (_queue.TryTake(proven, out ReadRequest request, out ulong index))
        {
            if (request.From == state.Id)
                state.ReadStates.Add(new ReadState(request.Context, index));
            else
                Answer(request, index);
        }
    }

    private void Answer(in ReadRequest request, ulong index) =>
        state.Outbox.Send(new Message
        {
            Type = MessageType.ReadIndexResponse,
            To = request.From,
            From = state.Id,
            Term = state.Term,
            Index = index,
            Entries = ReadContext.ToEntries(request.RemoteContext),
        });

    private static byte[] Context(ulong round)
    {
        byte[] context = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(context, round);
        return context;
    }
}
