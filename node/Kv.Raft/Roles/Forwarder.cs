namespace Kv.Raft;

/// <summary>Forwards proposals, reads and transfer requests to the leader. The proposals of one output are batched.
/// </summary>
internal sealed class Forwarder(RaftState state)
{
    private readonly List<Entry> _proposals = [];

    public void ForwardProposal(EntryType type, ReadOnlyMemory<byte> data, object? tag) =>
        _proposals.Add(new Entry(EntryId.Zero, type, data, tag));

    /// <summary>Asks the leader for a read index. The request carries this node's term in LogTerm, which etcd ignores.
    /// Term must stay zero, because an etcd follower panics when it relays a request that has one.</summary>
    public void ForwardRead(ReadOnlyMemory<Entry> context) =>
        state.Outbox.Send(new Message
        {
            Type = MessageType.ReadIndex,
            To = state.Leader,
            From = state.Id,
            LogTerm = state.Term,
            Entries = context,
        });

    /// <summary>Forwards a transfer request. As in etcd, From holds the transfer's target, not the sender.</summary>
    public void ForwardTransfer(NodeId to) =>
        state.Outbox.Send(new Message
        {
            Type = MessageType.TransferLeader,
            To = state.Leader,
            From = to,
            Term = state.Term,
        });

    /// <summary>Buffers proposals from a node that mistook this one for the leader. The sender may have become leader
    /// since.</summary>
    public void RelayProposals(Message message)
    {
        foreach (ref readonly Entry entry in message.Entries.Span)
            state.Held.Add(entry);
    }

    /// <summary>Forwards a message, other than a proposal, from a node that mistook this one for the leader. A
    /// relayed ReadIndex request loses its sender's term, so the leader confirms it with heartbeats.</summary>
    public void Relay(Message message)
    {
        if (state.Leader == NodeId.None || state.Leader == message.From)
            return;

        state.Outbox.Send(new Message
        {
            Type = message.Type,
            To = state.Leader,
            From = message.From,
            Term = message.Type == MessageType.TransferLeader ? state.Term : 0,
            Entries = message.Entries,
            Context = message.Context,
        });
    }

    public void Flush()
    {
        bool hasLeader = state.Leader != NodeId.None && state.Leader != state.Id;
        if (!hasLeader)
        {
            DropAll();
            return;
        }

        while (state.Held.TryTake(out Entry held))
            _proposals.Add(held);
        SendAll();
    }

    // Drops only local proposals. Proposals from other nodes are buffered separately.
    private void DropAll()
    {
        foreach (Entry proposal in _proposals)
        {
            if (proposal.Tag is not null)
                state.Dropped.Add(proposal);
        }

        _proposals.Clear();
    }

    private void SendAll()
    {
        int start = 0;
        while (start < _proposals.Count)
        {
            int end = start + 1;
            long bytes = _proposals[start].Bytes;
            while (end < _proposals.Count && bytes + _proposals[end].Bytes <= state.Options.MessageBytesMax)
            {
                bytes += _proposals[end].Bytes;
                end++;
            }

            Send(start, end);
            start = end;
        }

        _proposals.Clear();
    }

    private void Send(int start, int end)
    {
        var entries = new Entry[end - start];
        for (int i = start; i < end; i++)
            entries[i - start] = _proposals[i].WithoutTag();
        state.Outbox.Send(new Message
        {
            Type = MessageType.Propose,
            To = state.Leader,
            From = state.Id,
            Entries = entries,
        });
    }
}
