using Kv.Primitives;
using Kv.Server.Corruption;
using Kv.Server.Http;
using Kv.Server.Metrics;

namespace Kv.Server.Startup;

/// <summary>Answers on the metrics URLs, also before the database is open. Until then, the member is not ready, and it
/// is live unless its work is stuck. A restart does not help a member that waits for a peer.</summary>
internal sealed class MetricsPort(StartProgress progress)
{
    private volatile MonitoringEndpoints? _site;

    public StartProgress Progress => progress;

    public void OnStarted(MonitoringEndpoints site)
    {
        _site = site;
        progress.Enter(StartPhase.Started);
    }

    public ValueTask<PlainResponse> AnswerAsync(PlainRequest request, CancellationToken cancellationToken) =>
        _site is { } site && request.Path != StartStatus.Path
            ? site.AnswerMetricsAsync(request, cancellationToken)
            : new(request.Method == "GET" ? Answer(request.Path) : PlainResponse.OnlyGet());

    public Task ServeHealthSocketAsync(CancellationToken cancellationToken) => HealthSocket.IsEnabled
        ? HealthSocket.ServeAsync(HealthSocket.OfThisContainer(), AnswerAsync, cancellationToken)
        : Task.CompletedTask;

    internal PlainResponse Answer(string path)
    {
        StartStatus status = progress.Read();
        string state = $"{status.Phase}, {status.Bytes} bytes";
        return path.Split('/') switch
        {
            _ when path == StartStatus.Path => PlainResponse.Of(200, "application/json", status.ToJson()),
            ["", "livez"] when status.IsAdvancing || status.Phase == StartPhase.Waiting =>
                PlainResponse.Of(200, PlainResponse.Text, $"[!]starting: {state}\nok\n"),
            ["", "livez" or "readyz", ..] => PlainResponse.Refuse(503, $"[-]starting: {state}"),
            ["", "health"] =>
                PlainResponse.Refuse(503, $$"""{"health":"false","reason":"RAFT NO LEADER; STARTING: {{state}}"}"""),
            ["", "metrics"] => new PlainResponse(200, PrometheusText.ContentType, Render(status)),
            _ => PlainResponse.NotFound(),
        };
    }

    // The other metrics would show an empty store. The missing leader keeps alerts firing while the scrape succeeds.
    private static ReadOnlyMemory<byte> Render(StartStatus status)
    {
        var registry = new MetricRegistry();
        registry.Gauge("etcd_server_has_leader", "Whether this member has a leader.").Set(false);
        registry.GaugeFamily("kv_node_start_bytes", "Bytes read or received in this phase of the start.", "phase")
            .With(status.Phase.ToString()).Set(status.Bytes);
        return PrometheusText.Write(registry);
    }
}
