namespace Kv.Grpc.Http2;

/// <summary>The stream objects that a connection keeps for its next calls, and their share of its memory. Used only by
/// the I/O loop.</summary>
internal sealed class IdleStreams(SessionMemory memory)
{
    private const int CountMax = 2 * Backpressure.CallsFree;

    private readonly Stack<Http2Stream> _streams = new();
    private bool _isClosed;

    public bool IsEmpty => _streams.Count == 0;

    /// <summary>Returns null if no stream is idle.</summary>
    public Http2Stream? Take()
    {
        if (!_streams.TryPop(out Http2Stream? stream))
            return null;

        memory.HeldBytes -= SessionMemory.StreamBytes;
        memory.SetIdleStreams(_streams.Count);
        return stream;
    }

    /// <summary>Call it when both the client and the handler are done with a stream.</summary>
    public void KeepIfReusable(Http2Stream stream)
    {
        if (_isClosed || _streams.Count == CountMax || !stream.TryReuse())
            return;

        _streams.Push(stream);
        memory.HeldBytes += SessionMemory.StreamBytes;
        memory.SetIdleStreams(_streams.Count);
    }

    /// <summary>Drops all streams, and keeps none from now on, although handlers can outlive the connection.</summary>
    public void Close()
    {
        _isClosed = true;
        _streams.Clear();
    }
}
