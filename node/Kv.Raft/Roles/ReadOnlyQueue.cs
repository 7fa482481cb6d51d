namespace Kv.Raft;

/// <summary>A ReadIndex request from this node or from a follower.</summary>
internal readonly record struct ReadRequest(NodeId From, ulong Context, ReadOnlyMemory<byte> RemoteContext);

/// <summary>ReadIndex requests that wait for confirmation of leadership. All requests since the last output share one
/// numbered round of heartbeats. A response to a round also counts for earlier rounds, so all rounds are confirmed up
/// to the highest one that a majority has answered (Raft thesis §6.4).</summary>
internal sealed class ReadOnlyQueue
{
    /// <summary>Further requests are rejected, and their readers retry.</summary>
    private const int CountMax = 64 * 1024;

    private readonly Queue<(ulong Round, ulong Index, ReadRequest Request)> _asked = [];
    private readonly List<ReadRequest> _gathered = [];

    /// <summary>The latest round. It is never reset, so a response from an earlier term cannot confirm a new round.
    /// </summary>
    public ulong Round { get; private set; }

    public bool HasGathered => _gathered.Count > 0;

    public bool HasAsked => _asked.Count > 0;

    public bool TryAdd(in ReadRequest request)
    {
        bool fits = _gathered.Count + _asked.Count < CountMax;
        if (fits)
            _gathered.Add(request);
        return fits;
    }

    /// <summary>Starts a round for the new requests. Once it is confirmed, they may read at
    /// <paramref name="committed"/>.</summary>
    public void BeginRound(ulong committed)
    {
        Round++;
        foreach (ReadRequest request in _gathered)
            _asked.Enqueue((Round, committed, request));
        _gathered.Clear();
    }

    public bool TryTake(ulong provenRound, out ReadRequest request, out ulong index)
    {
        bool isProven = _asked.TryPeek(out (ulong Round, ulong Index, ReadRequest Request) first)
            && first.Round <= provenRound;
        (_, index, request) = first;
        if (isProven)
            _asked.Dequeue();
        return isProven;
    }

    public void Clear()
    {
        _asked.Clear();
        _gathered.Clear();
    }
}
