namespace Kv.Grpc.Http2;

/// <summary>Estimates what a connection holds, and reports it to its <see cref="ConnectionSlot"/>. Response bodies
/// report their unsent bytes themselves, because they are written outside the I/O loop.</summary>
internal sealed class SessionMemory(ConnectionSlot slot)
{
    /// <summary>A stream object with its call object, fixed buffers and empty pipes.</summary>
    public const int StreamBytes = 6 * 1024;

    /// <summary>What ASP.NET Core and a handler add to a call that is not a raw one.</summary>
    public const int TypedCallBytes = 10 * 1024;

    /// <summary>A frame in nghttp2's queue.</summary>
    public const int FrameBytes = 256;

    // More than this of finished responses is unsent only if the client reads more slowly than it asks.
    private const long TailBytesMax = 1024 * 1024;

    private long _tailBytes;
    private long _chargedBytes;
    private long _reported;

    /// <summary>Whether new calls should wait until the client has read more. Thread-safe.</summary>
    public bool IsClogged => Volatile.Read(ref _tailBytes) > TailBytesMax;

    /// <summary>Stream objects, request headers and unread request bodies. Used only by the I/O loop.</summary>
    public long HeldBytes { get; set; }

    public void SetIdleStreams(int count) => slot.IdleBytes = count * StreamBytes;

    /// <summary>Records the unsent rest of a response whose handler has returned. Thread-safe.</summary>
    public void AddTail(Http2Stream stream)
    {
        stream.TailBytes = stream.Response.UnsentBytes;
        if (stream.TailBytes != 0)
            Interlocked.Add(ref _tailBytes, stream.TailBytes);
    }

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
        if (stream.TailBytes == 0)
            return;
        Interlocked.Add(ref _tailBytes, -stream.TailBytes);
        stream.TailBytes = 0;
    }

    /// <param name="outputBytes">What waits for the socket.</param>
    public void Report(long outputBytes)
    {
        long change = HeldBytes + outputBytes - _reported;
        if (Math.Abs(change) < ConnectionSlot.GrainBytes)
            return;
        _reported += change;
        slot.AddBytes(change);
    }

    /// <summary>From now on, only the streams whose handlers still run are reported.</summary>
    /// <returns>The other bytes. Pass them to <see cref="Free"/> when all streams have been aborted.</returns>
    public long Close()
    {
        long others = _reported - _chargedBytes;
        _reported = _chargedBytes;
        return others;
    }

    /// <summary>Thread-safe.</summary>
    public void Free(long bytes) => slot.AddBytes(-bytes);

    /// <summary>Replaces <see cref="Report"/> after <see cref="Close"/>.</summary>
    public void ReportRemaining()
    {
        slot.AddBytes(_chargedBytes - _reported);
        _reported = _chargedBytes;
    }
}
