using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Kv.Peers.Wire;
using Kv.Primitives;
using Kv.Raft;

namespace Kv.Peers.Outbound;

/// <summary>Dials one of a peer's streams, reads its messages, and reconnects when the stream ends.</summary>
[SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly", Justification = "Each read is consumed once.")]
internal sealed class StreamReceiver(PeerScope peer, StreamKind kind) : IMonitoredLink
{
    private const int BufferBytes = 64 * 1024;

    // A stream is read on the thread that polls all sockets. After this much without a wait, it leaves that thread.
    private const int TurnBytesMax = 128 * 1024;

    // A restart, or members that start one after another, should not cause a warning.
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromSeconds(30);

    private readonly LogThrottle _warnings = new(WarningInterval, peer.Options.Time);
    private readonly TimeProvider _time = peer.Options.Time;
    private readonly string _path = $"/raft/stream/{kind.Name}/{peer.Transport.Member.Id}";
    private PipeReader? _reading;
    private long _silentSince;
    private long? _failingSince;
    private bool _wasRefused;

    /// <summary>Runs until stopped.</summary>
    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Top of a task: whatever one connection leads to, the next may do better.")]
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await peer.Options.Listening.WaitAsync(cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        peer.Transport.Watch.Add(this);
        while (!cancellationToken.IsCancellationRequested)
        {
            Uri? url = peer.Urls.Pick();
            try
            {
                if (url is not null)
                    await DialAndReceiveAsync(url, cancellationToken);
            }
            catch (Exception fault) when (IsNetworkError(fault))
            {
                PeerLog.FailedToDial(peer.Log, kind.Name, peer.Id, fault.Message);
                if (!cancellationToken.IsCancellationRequested)
                    WarnIfLasting(url!, fault);
                if (fault.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused })
                    peer.Transport.Member.ReportRefused(peer.Id);
            }
            catch (Exception fault)
            {
                PeerLog.Faulted(peer.Log, kind.Name, fault);
            }

            // Whatever waits for this loop's end must not run on the thread that polls the sockets.
            await Task.Delay(peer.Options.RedialInterval, _time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        }

        peer.Transport.Watch.Remove(this);
    }

    public void OnTick()
    {
        PipeReader? reading = Volatile.Read(ref _reading);
        if (reading is not null && _time.GetElapsedTime(Volatile.Read(ref _silentSince)) > peer.Options.ReadTimeout)
            reading.CancelPendingRead();
    }

    // Both streams fail alike, so only one reports it.
    private void WarnIfLasting(Uri url, Exception fault)
    {
        _failingSince ??= _time.GetTimestamp();
        if (kind != StreamKind.Messages || _time.GetElapsedTime(_failingSince.Value) < QuietTime)
            return;
        string cause = fault is OperationCanceledException
            ? "the TLS handshake or the response timed out"
            : PeerHttp.Describe(fault, url);
        if (_warnings.TryPass())
            PeerLog.CannotConnect(peer.Log, peer.Id, PeerUrl.ToText(url), cause);
    }

    private async Task DialAndReceiveAsync(Uri url, CancellationToken cancellationToken)
    {
        using HttpResponseMessage response = await DialAsync(url, cancellationToken);
        string pod = PeerHeaders.Read(response, PeerHeaders.Pod);
        if (peer.Options.VerifiesProcesses && PodName.Contradicts(pod, url))
            throw new HttpRequestException($"the address now belongs to the pod {pod}");
        if (!peer.Guard.TryOpenStream(PeerHeaders.Read(response, PeerHeaders.Process)))
        {
            peer.Urls.Avoid(url);
            throw new HttpRequestException(ProcessGuard.OtherIsLive);
        }

        string end = "";
        _failingSince = null;
        peer.Status.SetUp(kind.Incoming);
        PeerLog.EstablishedStream(peer.Log, kind.Name, peer.Id);
        try
        {
            end = await ReceiveAsync(await response.Content.ReadAsStreamAsync(cancellationToken), cancellationToken);
        }
        catch (Exception fault) when (IsNetworkError(fault))
        {
            end = fault.Message;
        }
        finally
        {
            peer.Guard.CloseStream();
            peer.Status.SetDown(kind.Incoming, end);
            if (!cancellationToken.IsCancellationRequested)
                PeerLog.LostStream(peer.Log, kind.Name, peer.Id, end);
        }
    }

    private static bool IsNetworkError(Exception fault) =>
        fault is IOException or HttpRequestException or OperationCanceledException;

    private async Task<HttpResponseMessage> DialAsync(Uri url, CancellationToken cancellationToken)
    {
        using HttpRequestMessage request = peer.Transport.Http.Create(HttpMethod.Get, url, _path);
        request.Headers.TryAddWithoutValidation(PeerHeaders.To, peer.Id.ToString());
        using var timeout = new LinkedTimeout(_time, cancellationToken);

        // The peer connects back before it responds, which makes two handshakes. After a refusal, the old connection
        // is used again. That needs no handshake, and its host may have vanished.
        TimeSpan handshakes = _wasRefused ? TimeSpan.Zero : 2 * PeerHttp.HandshakeTimeoutOf(url);
        timeout.CancelAfter(peer.Options.DialTimeout + handshakes + peer.Options.ReadTimeout);
        _wasRefused = false;
        HttpResponseMessage? response = null;
        try
        {
            response = await peer.Transport.Http.OpenStreamAsync(request, timeout.Token)
                .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (await FindFaultAsync(response, timeout.Token) is not { } fault)
                return response;
            throw new HttpRequestException(fault);
        }
        catch
        {
            _wasRefused = response is not null;
            response?.Dispose();
            peer.Urls.Avoid(url);
            throw;
        }
    }

    /// <summary>Returns the error in the response, or null if the stream was accepted.</summary>
    private async Task<string?> FindFaultAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        if (!HasStream(response))
            return "unsupported stream type";
        switch (response.StatusCode)
        {
            case HttpStatusCode.OK:
                return null;
            case HttpStatusCode.Gone:
                peer.Transport.OnRemoved(peer.Id);
                return "the member has been permanently removed from the cluster";
            case HttpStatusCode.NotFound:
                return $"peer {peer.Id} failed to find local node {peer.Transport.Member.Id}";
            default:
                string body = await PeerResponseReader.ReadErrorAsync(response, cancellationToken);
                return $"unhandled http status {(int)response.StatusCode}: {body}";
        }
    }

    // The peer must report version 2.1 or later, because older versions used a different stream protocol.
    private static bool HasStream(HttpResponseMessage response)
    {
        bool isSaid = response.Headers.TryGetValues(PeerHeaders.Version, out IEnumerable<string>? values);
        return isSaid
            && PeerVersion.TryParse(values!.First(), out PeerVersion version)
            && version >= PeerVersion.FirstWithStreams;
    }

    /// <summary>Reads until the stream ends and returns the reason.</summary>
    private async Task<string> ReceiveAsync(Stream stream, CancellationToken cancellationToken)
    {
        IStreamDecoder decoder = kind.CreateDecoder(peer.Transport.Member.Id, peer.Id);
        var reader = PipeReader.Create(stream, new StreamPipeReaderOptions(bufferSize: BufferBytes));
        Volatile.Write(ref _silentSince, _time.GetTimestamp());
        Volatile.Write(ref _reading, reader);
        try
        {
            await using CancellationTokenRegistration stopping = cancellationToken.Register(reader.CancelPendingRead);
            ValueTask<ReadResult> reading = reader.ReadAsync(CancellationToken.None);
            while (true)
            {
                ReadResult read = await reading;
                if (TakeArrived(reader, decoder, read, out reading) is { } end)
                    return cancellationToken.IsCancellationRequested ? "stopped" : end;
                if (reading.IsCompleted)
                    await Task.Yield();
            }
        }
        finally
        {
            Volatile.Write(ref _reading, null);
            await reader.CompleteAsync();
        }
    }

    /// <summary>Delivers what has arrived as one batch. Returns why the stream has ended, or else null.</summary>
    private string? TakeArrived(
        PipeReader reader, IStreamDecoder decoder, ReadResult read, out ValueTask<ReadResult> next)
    {
        using FollowUps.Scope followUps = FollowUps.Collect();
        next = default;
        for (long arrived = 0, left = 0; !read.IsCanceled; read = next.Result)
        {
            Volatile.Write(ref _silentSince, _time.GetTimestamp());
            ReadOnlySequence<byte> rest = read.Buffer;
            if (!TryTake(decoder, ref rest))
                return "the peer violated the stream protocol";
            if (read.IsCompleted)
                return "EOF";
            arrived += read.Buffer.Length - left;
            left = rest.Length;
            reader.AdvanceTo(rest.Start, rest.End);
            next = reader.ReadAsync(CancellationToken.None);
            if (arrived >= TurnBytesMax || !next.IsCompletedSuccessfully)
                return null;
        }

        return "timed out reading from the peer";
    }

    /// <summary>Delivers all complete messages. Returns false if a frame is malformed.</summary>
    private bool TryTake(IStreamDecoder decoder, ref ReadOnlySequence<byte> received)
    {
        long before = received.Length;
        FrameOutcome outcome;
        while ((outcome = decoder.TryRead(ref received, out Message? message)) == FrameOutcome.Taken)
        {
            if (message is not null)
                peer.Transport.Intake.Admit(message);
        }

        if (before > received.Length)
            peer.Options.Observer.OnReceived(peer.Id, before - received.Length);
        return outcome == FrameOutcome.Incomplete;
    }
}
