using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Monitoring;

/// <summary>A real Prometheus scrapes the operator, a healthy cluster and an etcd. All scrapes must succeed, every
/// dashboard panel must have data for the cluster and none for etcd, every alert's metrics must exist, and no alert may
/// fire.</summary>
[Collection(ScenarioCollection.Name)]
[OutsideGate("AlertTests, DashboardTests and ClusterMetricsTests check the same files without Prometheus.")]
public sealed partial class ScrapeTests(MonitoredSandbox site) : IClassFixture<MonitoredSandbox>
{
    private const string Etcd = "etcd-0";

    private static readonly string[] OfMembers = ["clusters.json", "member.json"];
    private static readonly string[] All = [.. OfMembers, "operator.json"];

    /// <summary>Panels that have data only after a failure; <see cref="StagedAlertTests"/> covers them.</summary>
    private static readonly string[] EmptyWhileWell =
        ["Degraded clusters by reason", "Failed gRPC requests", "Peer send failures"];

    private static readonly string[] NotWhileWell =
    [
        "kv_node_quota_bytes", "kv_node_quota_bytes_max", "kv_node_quota_history_bytes",
        "kv_node_quota_history_bytes_max",
        "kvcluster_degraded", "kvcluster_unavailable", "kvcluster_quorum_at_risk", "etcd_debugging_server_alarms",
        "kvcluster_archive_gap_timestamp_seconds", "kvcluster_archive_unverified", "kvcluster_problem",
        .. AlertTests.OfOthers,
    ];

    [Fact]
    public async Task Every_panel_has_data_for_a_cluster_but_not_for_an_etcd_and_no_alert_fires()
    {
        await site.Kubectl.RunWithAsync(
            """
            { "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": { "name": "backups" },
              "spec": { "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": "1Gi" } } } }
            """,
            "apply", "-f", "-");
        await site.ApplyAsync(
            "demo",
            """
            { "storage": { "size": "1Gi" }, "tls": { "peer": {} },
              "snapshots": { "schedule": "0 0 1 1 *",
                "destination": { "persistentVolumeClaim": { "claimName": "backups" } } } }
            """);
        using var folder = new TempDirectory();
        string client = $"127.0.0.1:{TestPorts.Next(IPAddress.Loopback)}";
        using Process etcd = StartEtcd(folder["etcd"], client);
        await site.AddTargetAsync(client, new JsonObject
        {
            ["namespace"] = "old",
            ["job"] = "etcd",
            ["instance"] = Etcd,
        });
        try
        {
            await site.UntilReadyAsync("demo");
            await LoadAsync(await site.UrlOfAsync("demo-0"), folder["ours.db"]);
            await LoadAsync($"http://{client}", folder["etcd.db"]);
            await site.UntilAsync("scraped", async () => Lines(await UnwellTargetsAsync()));
            await site.UntilAsync("shown", async () => Lines(await EmptyAsync("default", "demo")));

            Assert.NotEmpty(await site.Prometheus.QueryAsync("etcd_server_has_leader{job='etcd'}"));
            Assert.Empty(await ShownAsync("old", "etcd", OfMembers));
            Assert.Empty(await MissingForAlertsAsync());
            Assert.Equal(["demo 3", "kv-operator 2"], await RunQueryOfPageAsync());
            Assert.Empty(await site.Prometheus.FiringAsync());
            Assert.Empty(site.Prometheus.Complaints);
        }
        finally
        {
            etcd.Kill();
            await etcd.WaitForExitAsync();
        }
    }

    /// <summary>Runs the query with which the manual proves the scrape, and returns each job with its count.</summary>
    private async Task<IEnumerable<string>> RunQueryOfPageAsync()
    {
        string page = await File.ReadAllTextAsync(Path.Combine(ChartFiles.Root, "docs", "operate", "monitoring.md"));
        string query = page.Split("```promql")[1].Split("```")[0];
        return (await site.Prometheus.QueryAsync(query))
            .Select(series => $"{series.Text("metric", "job")} {series["value"]![1]}")
            .Select(line => line.Replace("podMonitor/site/rel-", "", StringComparison.Ordinal)).Order();
    }

    /// <summary>Sends requests of every kind that the panels show.</summary>
    private static async Task LoadAsync(string url, string file)
    {
        foreach (string line in new[]
        {
            "put a 1", "get a", "del a", "lease grant 60", $"snapshot save {file}", "endpoint status", "member list",
        })
        {
            (int code, string output, string error) = await MonitoredSandbox.EtcdctlAsync([url], line.Split(' '));
            Assert.True(code == 0, $"etcdctl {line}: {output}{error}");
        }

        (int refused, _, _) = await MonitoredSandbox.EtcdctlAsync([url], "get", "a", "--rev=100000");
        Assert.NotEqual(0, refused);
    }

    private static Process StartEtcd(string folder, string client)
    {
        RealEtcd.MustBeThere();
        string peer = $"http://127.0.0.1:{TestPorts.Next(IPAddress.Loopback)}";
        return Process.Start(new ProcessStartInfo(
            RealEtcd.Program,
            [
                "--name", Etcd, "--data-dir", folder, "--log-level", "error",
                "--listen-client-urls", $"http://{client}", "--advertise-client-urls", $"http://{client}",
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--initial-cluster", $"{Etcd}={peer}",
            ]))!;
    }

    private async Task<IReadOnlyList<string>> UnwellTargetsAsync()
    {
        IReadOnlyList<JsonObject> targets = await site.Prometheus.TargetsAsync();
        string[] unwell =
        [
            .. targets.Where(each => each.Text("health") != "up")
                .Select(each => $"{each.Text("scrapeUrl")}: {each.Text("health")} {each.Text("lastError")}"),
        ];
        return targets.Count == 6 ? unwell : [.. unwell, $"{targets.Count} targets"]; // 3 members, 2 operators, etcd
    }

    /// <summary>The dashboard variables and panels whose queries return no data.</summary>
    private async Task<IReadOnlyList<string>> EmptyAsync(string space, string job)
    {
        var empty = new List<string>();
        foreach (string name in All)
        {
            foreach ((string title, string text) in QueriesOf(name).Where(each => !EmptyWhileWell.Contains(each.Title)))
            {
                if ((await site.Prometheus.QueryAsync(In(name, space, job, text))).Count == 0)
                    empty.Add($"{name}: {title}: {text}");
            }
        }

        return empty;
    }

    /// <summary>The dashboard variables and panels that have data for this namespace.</summary>
    private async Task<IReadOnlyList<string>> ShownAsync(string space, string job, IReadOnlyList<string> dashboards)
    {
        var shown = new List<string>();
        foreach (string name in dashboards)
        {
            foreach ((string title, string text) in QueriesOf(name))
            {
                bool isForOneNamespace = text.Contains("$namespace", StringComparison.Ordinal);
                string query = In(name, space, job, text).Replace(" or vector(0)", "", StringComparison.Ordinal);
                if (isForOneNamespace && (await site.Prometheus.QueryAsync(query)).Count > 0)
                    shown.Add($"{name}: {title}: {text}");
            }
        }

        return shown;
    }

    private static IEnumerable<(string Title, string Text)> QueriesOf(string name)
    {
        JsonObject dashboard = JsonFields.ParseObject(
            File.ReadAllText(Path.Combine(ChartFiles.Operator, "files", "dashboards", name)));
        return
        [
            .. dashboard.Items("templating", "list")
                .Select(each => LabelValues().Match(each.Text("definition") ?? "")).Where(each => each.Success)
                .Select(each => ("variable", $"group by ({each.Groups[2]}) ({each.Groups[1]})")),
            .. dashboard.Items("panels").SelectMany(panel => panel.Items("targets")
                .Select(target => (panel.Text("title")!, target.Text("expr")!))),
        ];
    }

    /// <summary>Substitutes dashboard variables as Grafana does. The operator's own metrics are in its own namespace.
    /// </summary>
    private static string In(string dashboard, string space, string job, string text) => text
        .Replace("$namespace", dashboard == "operator.json" ? "site" : space, StringComparison.Ordinal)
        .Replace("$job", job, StringComparison.Ordinal)
        .Replace("$instance", ".+", StringComparison.Ordinal)
        .Replace("$__rate_interval", "15s", StringComparison.Ordinal);

    private async Task<IReadOnlyList<string>> MissingForAlertsAsync()
    {
        IReadOnlyList<string> reported = await site.Prometheus.NamesAsync();
        string[] used =
            [.. site.Rules.SelectMany(rule => AlertTests.MetricsOf(rule.Text("expr")!)).Distinct()];
        Assert.InRange(used.Length, 20, 100);
        return [.. used.Except(NotWhileWell).Except(reported)];
    }

    private static string? Lines(IReadOnlyList<string> lines) => lines.Count == 0 ? null : string.Join('\n', lines);

    [GeneratedRegex(@"^label_values\((.+), (\w+)\)$")]
    private static partial Regex LabelValues();
}
