using System.Globalization;
using System.Text.Json.Nodes;
using Kv.Primitives;
using Kv.Server.Configuration;
using Kv.Server.Metrics;

namespace Kv.Server.Http;

/// <summary>All non-gRPC HTTP endpoints except the JSON gateway, which <see cref="ClientHttpHandler"/> adds.
/// <code>
///                               client URLs   metrics URLs
/// /health /livez /readyz             x             x
/// /metrics                           x             x
/// /version                           x
/// /debug/vars                        x
/// </code></summary>
public sealed class MonitoringEndpoints(HealthEndpoints health, INodeHealth node, NodeMetrics metrics)
{
    private const string Json = "application/json";

    private readonly MetricsPage _page = new(metrics);

    public async ValueTask<PlainResponse> AnswerClientAsync(
        PlainRequest request, HttpSettings settings, CancellationToken cancellationToken)
    {
        var access = new HttpAccess(settings);
        if (access.Refuse(request) is { } refused)
            return refused;
        var answer = request.Method == "OPTIONS"
            ? HttpAccess.Preflight
            : await AnswerOwnAsync(request, cancellationToken);
        return access.OriginHeaders(request)
            .Aggregate(answer, (before, header) => before.With(header.Name, header.Value));
    }

    /// <summary>Handles a request on a metrics URL.</summary>
    public async ValueTask<PlainResponse> AnswerMetricsAsync(
        PlainRequest request, CancellationToken cancellationToken) =>
        await health.TryAnswerAsync(request, cancellationToken)
            ?? (request.Path == "/metrics" ? await MetricsAsync(request) : PlainResponse.NotFound());

    private async ValueTask<PlainResponse> AnswerOwnAsync(PlainRequest request, CancellationToken cancellationToken) =>
        request.Path switch
        {
            "/version" => request.Method == "GET"
                ? node.Versions.ToResponse().With(NodeVersions.ReleaseHeader, NodeVersions.Release)
                : PlainResponse.OnlyGet(),
            "/debug/vars" => Variables(),
            _ => await AnswerMetricsAsync(request, cancellationToken),
        };

    private async Task<PlainResponse> MetricsAsync(PlainRequest request)
    {
        ReadOnlyMemory<byte> text = await _page.GetAsync();
        metrics.Health.CountScrape(200);
        return await ResponseCompression.ApplyAsync(request, new PlainResponse(200, PrometheusText.ContentType, text));
    }

    /// <summary>The command line is shown without a login, as in etcd, but one of our own flags names keys.</summary>
    internal static IEnumerable<string> WithoutKeys(string[] arguments)
    {
        const string Flag = "audit-log-read-prefixes";
        return arguments.Select((each, index) =>
            each.TrimStart('-').StartsWith($"{Flag}=", StringComparison.Ordinal) ? $"--{Flag}=(hidden)"
            : index > 0 && arguments[index - 1].TrimStart('-') == Flag ? "(hidden)"
            : each);
    }

    /// <summary>The subset of Go's <c>expvar</c> output that applies to this server.</summary>
    private PlainResponse Variables()
    {
        var raft = node.Raft;
        return PlainResponse.Of(200, Json + "; charset=utf-8", new JsonObject
        {
            ["cmdline"] =
                new JsonArray([.. WithoutKeys(Environment.GetCommandLineArgs()).Select(each => (JsonNode)each)]),
            ["raft.status"] = new JsonObject
            {
                ["id"] = Hex(raft.Id),
                ["term"] = raft.Term,
                ["vote"] = Hex(raft.Vote),
                ["commit"] = raft.Commit,
                ["lead"] = Hex(raft.Leader),
                ["raftState"] = raft.State,
                ["applied"] = raft.Applied,
            },
        }.ToJsonString());
    }

    private static string Hex(ulong id) => id.ToString("x", CultureInfo.InvariantCulture);
}
