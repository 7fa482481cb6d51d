namespace Kv.Grpc.Http2;

/// <summary>Estimates the memory of a connection's streams, and reports it to the <c>MemoryBudget</c>. Response
/// bodies report their unsent bytes themselves, because they are written outside the I/O loop.</summary>
internal sealed class SessionMemory(ConnectionSlot slot)
{
    /// <summary>A stream object with its call object, fixed buffers and empty pipes.</summary>
    public const int StreamBytes = 6 * 1024;

    /// <summary>The memory that ASP.NET Core and a handler add to a call that does not use a raw handler.</summary>
    public const int TypedCallBytes = 10 * 1024;

    // A frame in nghttp2's queue.
    private const int FrameBytes = 256;

    // Smaller changes are not reported, so that small calls do not contend for the budget's shared counter.
    private const int GrainBytes = 32 * 1024;

    private long _chargedBytes;
    private long _reported;
    private int _outputBytes;

    /// <summary>Stream objects and request headers. Used only by the I/O loop.</summary>
    public long HeldBytes { get; set; }

    /// <summary>Request bytes that have arrived, but that their handlers have not read yet.</summary>
    public long UnreadBytes { get; set; }

    public void SetIdleStreams(int count) => slot.IdleBytes = count * StreamBytes;

    public void Charge(Http2Stream stream, int bytes)
    {
        stream.ChargedBytes += bytes;
        _chargedBytes += bytes;
        HeldBytes += bytes;
    }

    /// <summary>Called when both the client and the handler are done with a stream.</summary>
    public void Release(Http2Stream stream)
    {
        HeldBytes -= stream.ChargedBytes;
        _chargedBytes -= stream.ChargedBytes;
        stream.ChargedBytes = 0;
    }

    /// <summary>Records the buffered bytes that wait for the socket.</summary>
    public void SetOutput(int bytes)
    {
        slot.Memory.Responses.Add(bytes - _outputBytes);
        _outputBytes = bytes;
    }

    public void Report(long queuedFrames)
    {
        long change = HeldBytes + UnreadBytes + (queuedFrames * FrameBytes) - _reported;
        if (Math.Abs(change) < GrainBytes)
            return;
        _reported += change;
        slot.Memory.Streams.Add(change);
    }

    /// <summary>From now on, only the streams whose handlers still run are reported.</summary>
    /// <returns>The bytes reported for everything else. Pass them to <see cref="Free"/> when all streams have been
    /// aborted.</returns>
    public long Close()
    {
        SetOutput(0);
        long others = _reported - _chargedBytes;
        _reported = _chargedBytes;
        return others;
    }

    /// <summary>Thread-safe.</summary>
    public void Free(long bytes) => slot.Memory.Streams.Add(-bytes);

    /// <summary>Replaces <see cref="Report"/> after <see cref="Close"/>.</summary>
    public void ReportRemaining()
    {
        slot.Memory.Streams.Add(_chargedBytes - _reported);
        _reported = _chargedBytes;
    }
}
