using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Monitoring;

/// <summary>A real Prometheus with the chart's alerts scrapes imitations of a failing controller and a failing etcd.
/// It also scrapes a twin of each that is ours, which shows that the same faults do raise the alerts. All targets share
/// one job, and have none of the labels that the chart's monitors would add, except the namespace.</summary>
public sealed class ForeignProgramTests : IDisposable
{
    private static readonly string[] AlertsOfFaults =
    [
        "KvMemberAlarm", "KvMemberManyFiles", "KvMemberNoLeader", "KvMemberProposalsFailing",
        "KvOperatorReconcileErrors", "KvOperatorStuck",
    ];

    private static readonly string[] Programs = ["flux", "etcd", "operator", "member"];

    private readonly TempDirectory _folder = new();
    private readonly HttpListener _listener = new();
    private readonly string _address = $"127.0.0.1:{TestPorts.Next(IPAddress.Loopback)}";

    [Fact]
    public async Task The_faults_of_other_programs_raise_none_of_our_alerts()
    {
        await WriteConfigAsync();
        _listener.Prefixes.Add($"http://{_address}/");
        _listener.Start();
        Task serving = ServeAsync();
        using var prometheus = new PrometheusRun(_folder.Path);

        // The counters of the other programs must have been above the thresholds for several evaluations.
        const string Failing =
            "count(min_over_time((increase(controller_runtime_reconcile_errors_total[15m]) " +
            "or increase(etcd_server_proposals_failed_total[15m]))[2s:1s] offset 2s) > 5) == 4";
        await Eventually.IsAsync(async () =>
            await prometheus.IsReadyAsync() && (await prometheus.QueryAsync(Failing)).Count == 1);
        await Eventually.IsAsync(async () =>
            AlertsOfFaults.SequenceEqual(await AlertsAsync(prometheus, "operator|member")));

        Assert.Empty(await AlertsAsync(prometheus, "flux|etcd"));
        _listener.Stop();
        await serving;
    }

    public void Dispose()
    {
        _listener.Close();
        _folder.Dispose();
    }

    private static async Task<IEnumerable<string>> AlertsAsync(PrometheusRun prometheus, string namespaces) =>
        (await prometheus.QueryAsync($"group by (alertname) (last_over_time(ALERTS{{namespace=~'{namespaces}'}}[1h]))"))
        .Select(series => series.Text("metric", "alertname")!).Order(StringComparer.Ordinal);

    private static string MetricsOf(string program, int failures) => program switch
    {
        "operator" => $"{MetricsOf("flux", failures)}kv_operator_build_info 1\n",
        "member" => $"{MetricsOf("etcd", failures)}kv_node_requests_in_flight 0\n",
        "flux" => $$"""
            controller_runtime_reconcile_errors_total{controller="any"} {{failures}}
            workqueue_longest_running_processor_seconds{name="any"} 3600

            """,
        _ => $$"""
            etcd_server_has_leader 0
            etcd_server_proposals_failed_total {{failures}}
            etcd_debugging_server_alarms{alarm_type="NOSPACE"} 1
            os_fd_used 99
            os_fd_limit 100

            """,
    };

    /// <summary>Serves the metrics of each program at /PROGRAM, until the listener stops.</summary>
    private async Task ServeAsync()
    {
        try
        {
            for (int failures = 0; ; failures += 10)
            {
                HttpListenerContext call = await _listener.GetContextAsync();
                call.Response.ContentType = "text/plain; version=0.0.4";
                string metrics = MetricsOf(call.Request.RawUrl!.TrimStart('/'), failures);
                call.Response.Close(Encoding.UTF8.GetBytes(metrics), willBlock: true);
            }
        }
        catch (Exception exception) when (exception is HttpListenerException or InvalidOperationException)
        {
            // The listener has stopped.
        }
    }

    /// <summary>The alerts keep their "for" delays, because ALERTS also lists those that are still pending.</summary>
    private async Task WriteConfigAsync()
    {
        using var helm = new Helm();
        JsonObject rules = (await helm.RenderAsync(ChartFiles.Operator, "--set", "metrics.prometheusRule.enabled=true"))
            .Single(each => each.Text("kind") == "PrometheusRule");
        await File.WriteAllTextAsync(_folder["rules.yml"], rules["spec"]!.ToJsonString());

        IEnumerable<string> targets = Programs.Select(name => $$"""
            { targets: ["{{_address}}"], labels: { namespace: {{name}}, __metrics_path__: /{{name}} } }
            """);
        await File.WriteAllTextAsync(_folder["prometheus.yml"], $$"""
            global: { scrape_interval: 1s, evaluation_interval: 1s }
            rule_files: [rules.yml]
            scrape_configs: [{ job_name: pods, static_configs: [{{string.Join(", ", targets)}}] }]
            """);
    }
}
