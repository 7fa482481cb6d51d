namespace Kv.Grpc.Http2;

/// <summary>Ends a session in two steps, as etcd does (RFC 9113 6.8). The first GOAWAY refuses no stream. The second
/// names the last stream, once a ping has shown that the client opens no more. Used only by the I/O loop.
/// <para>A single GOAWAY would refuse the calls that cross it. gRPC's C library, which Python uses, retries those, and
/// can then hang beyond their deadline. So a client that does not answer never gets the second one.</para></summary>
internal sealed unsafe class GracefulClose(nint session)
{
    private Step _step;

    private enum Step
    {
        Open,
        Announced,
        Pinged,
        Ended,
    }

    /// <summary>Tells the client not to open more streams. Open streams are still served.</summary>
    public void Begin()
    {
        if (_step != Step.Open)
            return;
        _step = Step.Announced;
        _ = Nghttp2.SubmitShutdownNotice(session);
    }

    /// <summary>Queues the ping once the first GOAWAY has left, because nghttp2 sends pings before other frames.
    /// </summary>
    public bool TryPing()
    {
        if (_step != Step.Announced || Nghttp2.QueuedFrames(session) > 0)
            return false;
        _step = Step.Pinged;
        return Nghttp2.SubmitPing(session, 0, null) == 0;
    }

    public void OnPingAnswered()
    {
        if (_step != Step.Pinged)
            return;
        _step = Step.Ended;
        _ = Nghttp2.SubmitGoAway(session, 0, Nghttp2.LastStreamId(session), Nghttp2.NoError, null, 0);
    }
}
