namespace Kv.Grpc.Http2;

/// <summary>Resets the streams of a connection whose client has stopped sending a request or reading a response. Used
/// only by the I/O loop.</summary>
internal sealed class StallCheck(ConnectionSlot slot)
{
    /// <summary>The number of checks per stall timeout. The first check can come right after the stream's last
    /// progress, so a stream is reset only after one further check.</summary>
    public const int ChecksPerTimeout = 2;

    // Each reset ends a handler with an exception, so thousands at once would delay other calls.
    private const int ResetsPerCheckMax = 1024;

    private ClientProgress _progress;

    /// <summary>Resets the streaming calls that have been paused for long, if other calls need their memory. Updates
    /// <see cref="ConnectionSlot.WaitsForClient"/> from the other streams. Call it once a second.</summary>
    public void CheckPauses(nint session, List<Http2Stream?> streams, bool isSocketFull)
    {
        (bool isWanted, bool hasWindow) = (slot.IsMemoryWanted, Nghttp2.RemoteWindow(session) > 0);
        (bool waits, int resets) = (false, 0);
        foreach (Http2Stream? stream in streams)
        {
            if (stream is not ({ WaitsForRequest: true } or { HasUnsentResponse: true }))
                continue;
            bool hasCredit = hasWindow && Nghttp2.RemoteWindow(session, stream.Id) > 0;
            bool isPaused = hasWindow && !hasCredit && stream is { HostContext: null, IsTimedOut: false };
            waits |= !isPaused && (stream.WaitsForRequest || !hasCredit || isSocketFull);
            if (isPaused && ++stream.PausedChecks >= ConnectionQuota.StallChecks && isWanted
                && resets++ < ResetsPerCheckMax)
            {
                Reset(session, stream);
            }
        }

        slot.Answer(waits);
        if (resets > 0)
            slot.CountPausedStreams();
    }

    /// <returns>False if an earlier reset could not be sent, because the client does not read its socket.</returns>
    public bool TryReset(nint session, List<Http2Stream?> streams)
    {
        bool isReading = slot.HasProgressed(ref _progress);

        // A client may leave a streaming call unread indefinitely, unless other clients need the memory that it holds.
        bool isWanted = slot.Memory.AreMessagesWanted;
        foreach (Http2Stream? stream in streams)
        {
            if (stream is null)
                continue;

            // On a slow link, a stream can also wait for its turn while the client reads the others.
            bool isStalled = stream.WaitsForRequest
                || (stream.HasUnsentResponse && (!isReading || Nghttp2.RemoteWindow(session, stream.Id) <= 0));
            stream.StalledChecks = isStalled ? stream.StalledChecks + 1 : 0;
            if (stream.IsTimedOut && !isReading)
                return false;
            if (stream.IsTimedOut || stream.StalledChecks <= ChecksPerTimeout || (stream.MayPause && !isWanted))
                continue;
            Reset(session, stream);
        }

        return true;
    }

    // etcd's Go client resumes a watch after INTERNAL_ERROR, but gives it up after CANCEL.
    private static void Reset(nint session, Http2Stream stream)
    {
        stream.IsTimedOut = true;
        _ = Nghttp2.SubmitReset(session, 0, stream.Id, stream.MayPause ? Nghttp2.InternalError : Nghttp2.Cancel);
    }
}
