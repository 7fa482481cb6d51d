namespace Kv.Grpc.Http2;

/// <summary>Makes the streams of a connection take turns in sending their <see cref="PulledBytes"/>. nghttp2 serves the
/// oldest stream for as long as it has data, so one long response would delay all later ones. A stream is therefore
/// deferred after each turn, until the other streams have nothing to send, or have sent a turn's worth of buffered
/// bytes. Used only by the I/O loop.</summary>
internal sealed class SendTurns
{
    private const int TurnBytes = 64 * 1024;

    private readonly List<int> _waiting = [];
    private long _bufferedBytes;

    /// <summary>Whether the deferred streams should resume although other streams have more to send.</summary>
    public bool IsOverdue => _bufferedBytes >= TurnBytes;

    public void OnBufferedSent(long bytes) => _bufferedBytes += _waiting.Count > 0 ? bytes : 0;

    /// <summary>Whether streams wait for their turn, and the connection's flow-control window is open.</summary>
    public bool IsAnyReady(nint session) => _waiting.Count > 0 && Nghttp2.RemoteWindow(session) > 0;

    /// <summary>Fills a DATA frame. Returns <see cref="Nghttp2.Deferred"/> if the stream has nothing to send now.
    /// </summary>
    public int Pull(Http2Stream stream, PulledBytes? pulled, Span<byte> frame)
    {
        // A source may have to read from the disk, which code that runs inline in FollowUps must not do.
        if (pulled is not null && (stream.TurnBytes >= TurnBytes || FollowUps.IsRunning))
        {
            stream.TurnBytes = 0;
            _waiting.Add(stream.Id);
            return Nghttp2.Deferred;
        }

        int count = pulled?.CopyTo(frame) ?? 0;
        stream.TurnBytes += count;
        stream.IsDeferred = count == 0;
        return count == 0 ? Nghttp2.Deferred : count;
    }

    /// <summary>Call it when nghttp2 has nothing else to send, or if <see cref="IsOverdue"/>. Returns true if streams
    /// got another turn.</summary>
    public bool TryResume(nint session)
    {
        if (!IsAnyReady(session) || FollowUps.IsRunning)
            return false;
        foreach (int id in _waiting)
            _ = Nghttp2.ResumeData(session, id);
        _waiting.Clear();
        _bufferedBytes = 0;
        return true;
    }
}
