using Kv.Store;

namespace Kv.Replication;

/// <summary>Tracks requests that were forwarded to the leader. Their entries come back without the tag that links a
/// local entry to its proposal, so they are matched by request ID. The Raft thread adds a request before sending it,
/// and the apply thread removes it. On a leader the table is empty and costs only a counter check.</summary>
public sealed class ForwardedRequests
{
    private readonly Lock _lock = new();
    private readonly Dictionary<ulong, Waiter> _waiting = [];
    private int _count;

    internal bool IsEmpty => Volatile.Read(ref _count) == 0;

    internal void Add(Proposal proposal, long round)
    {
        if (TryReadId(proposal.Entry.Span, out ulong id))
            Add(id, new Waiter(proposal, round, Change: null));
    }

    internal void Add(ConfProposal proposal) => Add(proposal.Change.Id, new Waiter(null, Round: 0, proposal));

    /// <summary>Returns the proposal that waits for this entry, if any. The caller gains the right to complete it.
    /// </summary>
    internal Proposal? Claim(ReadOnlySpan<byte> entry)
    {
        if (IsEmpty || !TryReadId(entry, out ulong id) || !TryTake(id, out Waiter waiter))
            return null;
        return waiter.Proposal is { } proposal && proposal.TryClaim(waiter.Round) ? proposal : null;
    }

    internal ConfProposal? Take(ulong changeId) =>
        !IsEmpty && TryTake(changeId, out Waiter waiter) ? waiter.Change : null;

    /// <summary>Removes a proposal that is no longer awaited.</summary>
    internal void Remove(Proposal proposal)
    {
        if (!IsEmpty && TryReadId(proposal.Entry.Span, out ulong id))
            TryTake(id, out _);
    }

    internal void Remove(ConfProposal proposal) => Take(proposal.Change.Id);

    private static bool TryReadId(ReadOnlySpan<byte> entry, out ulong id)
    {
        bool isRequest = LoggedRequest.TryParse(entry, out LoggedRequest request);
        id = request.Id;
        return isRequest && id != 0;
    }

    private void Add(ulong id, Waiter waiter)
    {
        lock (_lock)
        {
            _waiting[id] = waiter;
            Volatile.Write(ref _count, _waiting.Count);
        }
    }

    private bool TryTake(ulong id, out Waiter waiter)
    {
        lock (_lock)
        {
            bool isThere = _waiting.Remove(id, out waiter);
            Volatile.Write(ref _count, _waiting.Count);
            return isThere;
        }
    }

    private readonly record struct Waiter(Proposal? Proposal, long Round, ConfProposal? Change);
}
