using Kv.Raft;

namespace Kv.Replication;

/// <summary>Tracks current and recent snapshot transfers, so that the entries after each snapshot stay in the log for
/// the recipient to catch up. As in etcd, they are kept for 30 s after the transfer, while the recipient installs it.
/// etcd suspends log compaction during that time; this node still compacts up to the oldest such snapshot.</summary>
internal sealed class SnapshotTransferTracker(long keepTicks)
{
    // etcd's limit on concurrent transfers. Only a cluster with more members than this can reach it.
    private const int UnderWayMax = 16;

    private readonly Dictionary<NodeId, (ulong Index, long? Ended)> _sends = [];

    /// <summary>The lowest index of the tracked snapshots; null if there are none.</summary>
    public ulong? OldestIndex { get; private set; }

    /// <summary>Returns false if the member already has a transfer in progress, or if there are too many transfers.
    /// </summary>
    public bool TryBegin(NodeId to, ulong index)
    {
        int underWay = 0;
        foreach ((ulong _, long? ended) in _sends.Values)
            underWay += ended is null ? 1 : 0;
        bool isBusy = _sends.TryGetValue(to, out (ulong Index, long? Ended) last) && last.Ended is null;
        if (isBusy || underWay >= UnderWayMax)
            return false;

        _sends[to] = (index, null);
        NoteOldest();
        return true;
    }

    public void End(NodeId to, long now)
    {
        if (_sends.TryGetValue(to, out (ulong Index, long? Ended) send))
            _sends[to] = send with { Ended = now };
    }

    /// <summary>Removes finished transfers whose retention has expired.</summary>
    public void Expire(long now)
    {
        if (_sends.Count == 0)
            return;

        foreach ((NodeId to, (ulong _, long? ended)) in _sends)
        {
            if (ended is { } end && now - end >= keepTicks)
                _sends.Remove(to);
        }

        NoteOldest();
    }

    private void NoteOldest()
    {
        OldestIndex = null;
        foreach ((ulong index, long? _) in _sends.Values)
            OldestIndex = Math.Min(OldestIndex ?? ulong.MaxValue, index);
    }
}
