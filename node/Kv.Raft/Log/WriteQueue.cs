namespace Kv.Raft;

/// <summary>A write that has been handed out but not yet reported as durable.</summary>
/// <param name="LastIndex">The in-memory log is durable up to this index once the write completes.</param>
internal readonly record struct PendingWrite(ulong Number, ulong LastIndex, ulong Term, NodeId Vote);

/// <summary>The pending writes, in order. When the log is truncated, each pending write's last index is lowered too, so
/// that a write of old entries cannot mark their replacements as durable. This applies even if a later leader restores
/// the old entries, because the disk holds different ones in between.</summary>
internal sealed class WriteQueue
{
    private readonly List<PendingWrite> _writes = [];
    private ulong _lastNumber;

    public bool IsEmpty => _writes.Count == 0;

    public int Count => _writes.Count;

    public ulong Add(ulong lastIndex, ulong term, NodeId vote)
    {
        _lastNumber++;
        _writes.Add(new PendingWrite(_lastNumber, lastIndex, term, vote));
        return _lastNumber;
    }

    public void Truncate(ulong lastKept)
    {
        for (int i = 0; i < _writes.Count; i++)
        {
            if (_writes[i].LastIndex > lastKept)
                _writes[i] = _writes[i] with { LastIndex = lastKept };
        }
    }

    /// <summary>Removes and returns a completed write. Earlier writes are durable too and are removed with it.
    /// </summary>
    public PendingWrite Complete(ulong number)
    {
        int position = 0;
        while (position < _writes.Count && _writes[position].Number != number)
            position++;

        Invariant.Require(position < _writes.Count);
        PendingWrite completed = _writes[position];
        _writes.RemoveRange(0, position + 1);
        return completed;
    }
}
