using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Monitoring;

/// <summary>The real Prometheus, on loopback.</summary>
internal sealed class PrometheusRun : IDisposable
{
    private static readonly string[] Levels = ["warn", "error"];

    private readonly ConcurrentQueue<string> _lines = new();
    private readonly HttpClient _http;
    private readonly Process _process;

    /// <param name="folder">Holds the data and <c>prometheus.yml</c>.</param>
    public PrometheusRun(string folder)
    {
        IPAddress address = IPAddress.Loopback;
        string at = $"{address}:{TestPorts.Next(address)}";
        _http = new HttpClient { BaseAddress = new Uri($"http://{at}/api/v1/") };
        var start = new ProcessStartInfo(
            "prometheus",
            [
                $"--config.file={Path.Combine(folder, "prometheus.yml")}",
                $"--storage.tsdb.path={Path.Combine(folder, "prometheus-data")}", $"--web.listen-address={at}",
            ])
        {
            RedirectStandardError = true,
        };
        _process = Process.Start(start)!;
        _process.ErrorDataReceived += (_, line) => _lines.Enqueue(line.Data ?? "");
        _process.BeginErrorReadLine();
    }

    /// <summary>The logged warnings and errors.</summary>
    public IEnumerable<string> Complaints => _lines.Where(line => Levels.Any(
        level => line.Contains($"level={level}", StringComparison.Ordinal)));

    public bool IsRunning => !_process.HasExited;

    public string Log => string.Join('\n', _lines);

    /// <summary>Runs an instant query. Fails the test if the expression is invalid.</summary>
    public async Task<IReadOnlyList<JsonObject>> QueryAsync(string expression)
    {
        var form = new FormUrlEncodedContent([KeyValuePair.Create("query", expression)]);
        using HttpResponseMessage response = await _http.PostAsync("query", form);
        JsonObject answer = JsonFields.ParseObject(await response.Content.ReadAsByteArrayAsync());
        Assert.True(answer.Text("status") == "success", $"{expression}: {answer.Text("error")}");
        return [.. answer.Items("data", "result")];
    }

    /// <summary>All known metric names.</summary>
    public async Task<IReadOnlyList<string>> NamesAsync() =>
        [.. (await GetAsync("label/__name__/values"))["data"]!.AsArray().Select(name => name!.GetValue<string>())];

    public async Task<IReadOnlyList<JsonObject>> TargetsAsync() =>
        [.. (await GetAsync("targets?state=active")).Items("data", "activeTargets")];

    /// <summary>The firing alerts, each with its cluster, if any.</summary>
    /// <param name="within">Also includes alerts that fired at any point in this period.</param>
    public async Task<IReadOnlySet<(string Alert, string Cluster)>> FiringAsync(TimeSpan within = default)
    {
        const string Firing = "ALERTS{alertstate=\"firing\"}";
        long seconds = (long)within.TotalSeconds;
        return (await QueryAsync(seconds == 0 ? Firing : $"last_over_time({Firing}[{seconds}s])"))
            .Select(series => series.Map("metric"))
            .Select(labels => (labels.Text("alertname")!, labels.Text("kvcluster") ?? labels.Text("job") ?? ""))
            .ToHashSet();
    }

    public async Task<bool> IsReadyAsync()
    {
        try
        {
            using HttpResponseMessage answer = await _http.GetAsync("/-/ready");
            return answer.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    public void Dispose()
    {
        if (IsRunning)
            _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        _http.Dispose();
    }

    private async Task<JsonObject> GetAsync(string path) =>
        JsonFields.ParseObject(await _http.GetByteArrayAsync(path));
}
