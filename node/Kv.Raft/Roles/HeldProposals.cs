namespace Kv.Raft;

/// <summary>Buffers forwarded proposals that this node can neither append nor forward, because it is transferring
/// leadership or does not know the new leader yet. etcd drops such proposals. A buffered proposal is in no log and no
/// message, so appending or sending it later cannot duplicate it.
/// <para>The buffer is bounded, and proposals expire after one election timeout. By then the transfer has been aborted,
/// and clients whose writes went to a former leader get an error.</para></summary>
internal sealed class HeldProposals(RaftOptions options)
{
    private readonly Queue<(Entry Entry, long LastTick)> _held = new();
    private long _bytes;
    private long _now;

    /// <summary>Buffers a proposal, or drops it if the buffer is full.</summary>
    public void Add(in Entry entry)
    {
        if (_held.Count >= options.HeldProposalsMax || _bytes + entry.Bytes > options.HeldBytesMax)
            return;
        _held.Enqueue((entry, _now + options.ElectionTicks));
        _bytes += entry.Bytes;
    }

    public bool TryTake(out Entry entry)
    {
        bool isThere = _held.TryDequeue(out var first);
        entry = first.Entry;
        if (isThere)
            _bytes -= entry.Bytes;
        return isThere;
    }

    public void OnTick()
    {
        _now++;
        while (_held.TryPeek(out var first) && first.LastTick < _now)
            TryTake(out _);
    }
}
