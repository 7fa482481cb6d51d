using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Json;
using Kv.Primitives;

namespace Kv.Peers.Outbound;

/// <summary>Measures the round-trip time and clock drift to a peer. The results are used only for metrics and logs.
/// </summary>
internal sealed class RoundTripProbe(PeerScope peer)
{
    private const string Path = "/raft/probing";
    private const int AnswerBytesMax = 1024;

    // The weight of a new sample in the moving average, as in TCP.
    private const double NewShare = 0.125;

    private static readonly TimeSpan DriftMax = TimeSpan.FromSeconds(1);

    private readonly TimeProvider _time = peer.Options.Time;
    private TimeSpan? _smoothed;

    /// <summary>Runs until stopped.</summary>
    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Top of a task: a probe that fails, for whatever reason, measures nothing.")]
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(peer.Options.ProbeInterval, _time);
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                await timer.WaitForNextTickAsync(cancellationToken);
                await ProbeAsync(cancellationToken);
            }
            catch (Exception)
            {
                _smoothed = null;
            }
        }
    }

    private async Task ProbeAsync(CancellationToken cancellationToken)
    {
        // A probe's connection would compete with the handshakes of the streams.
        if (peer.Status.ActiveSince is null || peer.Urls.Pick() is not { } url)
        {
            _smoothed = null;
            return;
        }

        using HttpRequestMessage request = PeerHttp.CreateAnonymous(HttpMethod.Get, url, Path);
        using var timeout = new LinkedTimeout(_time, cancellationToken);
        timeout.CancelAfter(peer.Options.ProbeInterval);
        long begin = _time.GetTimestamp();
        using HttpResponseMessage response = await peer.Transport.Http.SendAsync(request, timeout.Token);
        byte[] answer = new byte[AnswerBytesMax];
        await using Stream body = await response.Content.ReadAsStreamAsync(timeout.Token);
        int length = await body.ReadAtLeastAsync(answer, answer.Length, throwOnEndOfStream: false, timeout.Token);
        TimeSpan took = _time.GetElapsedTime(begin);

        _smoothed = _smoothed is { } before ? before + ((took - before) * NewShare) : took;
        peer.Options.Observer.OnRoundTrip(peer.Id, _smoothed.Value);
        using var health = JsonDocument.Parse(answer.AsMemory(0, length));
        string now = health.RootElement.GetProperty("Now").GetString() ?? "";
        TimeSpan drift = _time.GetUtcNow() - (took / 2) - DateTimeOffset.Parse(now, CultureInfo.InvariantCulture);
        if (drift.Duration() > DriftMax)
            PeerLog.FoundClockDrift(peer.Log, peer.Id, drift, took);
    }
}
