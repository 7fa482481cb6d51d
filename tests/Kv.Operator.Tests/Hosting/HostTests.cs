using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Kubernetes;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;
using Microsoft.AspNetCore.Http;

namespace Kv.Operator.Tests.Hosting;

/// <summary>Runs the operator process against a scripted API server.</summary>
public sealed partial class HostTests : IAsyncLifetime
{
    private const string Clusters = "/apis/kvoperator.io/v1/kvclusters";
    private const string Demo = "/apis/kvoperator.io/v1/namespaces/n/kvclusters/demo";

    /// <summary>A cluster for which every per-cluster metric has a series.</summary>
    private const string Cluster = """
        {"metadata":{"name":"demo","namespace":"n","uid":"u","resourceVersion":"1"},"spec":{"paused":true},
          "status":{"release":"10.2.0",
            "certificatesExpireAt":"2030-01-01T00:00:00Z","snapshots":{"lastSuccess":"2026-01-01T00:00:00Z"},
            "problems":[{"reason":"A","urgency":"Today"}],
            "conditions":[{"type":"Degraded","status":"True","reason":"A"},
              {"type":"Available","status":"False","reason":"B"},
              {"type":"FaultTolerant","status":"False","reason":"D"},
              {"type":"BackupReady","status":"False","reason":"C"}]}}
        """;

    private static readonly string[] OtherLists =
    [
        "/apis/kvoperator.io/v1/kvsnapshots", "/api/v1/pods", "/api/v1/persistentvolumeclaims", "/api/v1/services",
        "/apis/policy/v1/poddisruptionbudgets", "/apis/batch/v1/jobs", "/apis/kvoperator.io/v1/kvusers",
        "/apis/kvoperator.io/v1/kvrestores",
    ];

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    private readonly TempDirectory _folder = new();
    private readonly HttpClient _http = new();
    private readonly LeaseServer _leases = new();
    private readonly string _metrics = $"127.0.0.1:{TestPorts.Next(IPAddress.Loopback)}";
    private FakeApiServer _server = null!;
    private Process? _process;
    private Task<string> _output = null!;

    /// <summary>Dashboards and alerts depend on every line of the expected file, so lines may only be added.</summary>
    [Fact]
    public async Task Metrics_keep_their_names_types_labels_and_buckets()
    {
        await using var collector = OtlpCollector.Start();
        await StartAsync(collector.Url.ToString());
        string[] expected = await File.ReadAllLinesAsync(ExpectedFile());
        string[] found = [];

        // A series appears with its first measurement.
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        var waited = Stopwatch.StartNew();
        while (!found.SequenceEqual(expected) && waited.Elapsed < WaitTimeout && await timer.WaitForNextTickAsync())
        {
            IEnumerable<string> exported = collector.Points.Select(point =>
                Describe($"otlp {point.Metric} {point.Type}", point.Tags.Keys, point.Histogram?.Bounds ?? []));
            string text = await _http.GetStringAsync($"http://{_metrics}/metrics");
            found = [.. exported.Union(Describe(text)).Order(StringComparer.Ordinal)];
        }

        if (Environment.GetEnvironmentVariable("KV_REWRITE") == "1")
            await File.WriteAllLinesAsync(ExpectedFile(), found);
        else
            Assert.Equal(expected, found);
    }

    [Fact]
    public async Task On_SIGTERM_it_releases_the_lease_and_does_not_wait_for_a_hung_collector()
    {
        _server.On("POST /v1/metrics", Answers.Silence());
        _server.On("POST /v1/traces", Answers.Silence());
        await StartAsync(_server.Url.ToString());
        await _server.RequestAsync("POST /v1/traces");
        using Stream page = await _http.GetStreamAsync($"http://{_metrics}/events");

        using var signal = Process.Start("sh", ["-c", $"kill -TERM {_process!.Id}"]);

        await _process.WaitForExitAsync().WaitAsync(WaitTimeout);
        Assert.True(_process.ExitCode == 0, await _output);
        Assert.Equal("", (string?)_leases.Spec?["holderIdentity"]);
    }

    [Fact]
    public async Task It_prints_its_release() => Assert.Equal(
        $"kv-operator release: {Releases.Current}",
        (await Tool.RunAsync(new ProcessStartInfo(OperatorRun.Program, ["--version"]), WaitTimeout)).Trim());

    [Fact]
    [OutsideGate("It is a limit on size. WholeLifeTests runs the operator within the memory limit of the chart.")]
    public async Task After_its_start_it_uses_less_than_125_MB()
    {
        await StartAsync(collector: "");
        await _server.RequestAsync($"PATCH {Demo}/status");
        await _http.GetStringAsync($"http://{_metrics}/metrics");

        Assert.InRange(_process!.WorkingSet64, 1, 125_000_000);
    }

    [Fact]
    public async Task If_the_lease_is_lost_it_exits_with_an_error()
    {
        await StartAsync(collector: "");

        _leases.Seize("another");

        await _process!.WaitForExitAsync().WaitAsync(WaitTimeout);
        Assert.Equal(1, _process.ExitCode);
        Assert.Contains("Exiting because of an error", await _output, StringComparison.Ordinal);
    }

    public async ValueTask InitializeAsync()
    {
        _server = await FakeApiServer.StartAsync();
        _server.On(
            $"GET {Clusters}",
            Answers.Status(429, "TooManyRequests", "busy", retryAfter: 1),
            Answers.Json($$"""{"metadata":{"resourceVersion":"1"},"items":[{{Cluster}}]}"""));
        _server.On($"GET {Demo}", Answers.Json(Cluster));
        foreach (string path in OtherLists)
            _server.On($"GET {path}", Answers.Json("""{"metadata":{"resourceVersion":"1"},"items":[]}"""));
        foreach (string path in OtherLists.Append(Clusters))
            _server.On($"WATCH {path}", new WatchFeed().Answer);
        _leases.Attach(_server, "kv-operator");
    }

    public async ValueTask DisposeAsync()
    {
        _process?.Kill();
        _process?.Dispose();
        _http.Dispose();
        _folder.Dispose();
        await _server.DisposeAsync();
    }

    private async Task StartAsync(string collector)
    {
        await File.WriteAllTextAsync(_folder["kubeconfig"], $$"""
            current-context: test
            contexts: [{ name: test, context: { cluster: test, namespace: "n" } }]
            clusters: [{ name: test, cluster: { server: "{{_server.Url}}" } }]
            """);
        var start = new ProcessStartInfo(
            OperatorRun.Program,
            ["--kubeconfig", _folder["kubeconfig"], "--metrics-address", _metrics, "--health-address", _metrics])
        {
            RedirectStandardOutput = true,
        };
        start.Environment["OTEL_EXPORTER_OTLP_ENDPOINT"] = collector;
        start.Environment["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf";
        start.Environment["OTEL_EXPORTER_OTLP_TIMEOUT"] = "600000";
        start.Environment["OTEL_METRIC_EXPORT_INTERVAL"] = start.Environment["OTEL_BSP_SCHEDULE_DELAY"] = "300";
        _process = Process.Start(start)!;
        _output = _process.StandardOutput.ReadToEndAsync();
        await Soon.IsTrueAsync(() => _leases.Writes > 0);
    }

    private static IEnumerable<string> Describe(string scraped) =>
        from family in scraped.Split("# TYPE ").Skip(1)
        let labels = Label().Matches(family).ToLookup(each => each.Groups[1].Value, each => each.Groups[2].Value)
        select Describe(
            $"prometheus {family.Split('\n')[0]}",
            labels.Select(label => label.Key),
            labels["le"].Except(["+Inf"]).Select(bound => double.Parse(bound, CultureInfo.InvariantCulture)));

    private static string Describe(string metric, IEnumerable<string> labels, IEnumerable<double> bounds) =>
        $"{metric} ({string.Join(' ', labels.Order(StringComparer.Ordinal))}) {string.Join(' ', bounds)}".TrimEnd();

    private static string ExpectedFile([CallerFilePath] string test = "") =>
        Path.Combine(Path.GetDirectoryName(test)!, "metrics.txt");

    [GeneratedRegex(@"(\w+)=""([^""]*)""")]
    private static partial Regex Label();
}
