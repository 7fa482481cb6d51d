using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Monitoring;

/// <summary>Evaluates every query of the charts twice with promtool: with only our series, and beside other programs
/// that export the same names. Both results must be the same.</summary>
public sealed partial class OwnSeriesTests : IDisposable
{
    /// <param name="Slope">The growth of each of its series in a minute.</param>
    private sealed record Target(string Namespace, string Job, string Name, int Slope);

    private static readonly Target Ours = new("site", "demo", "demo", Slope: 10);

    /// <summary>A scrape configuration can give different programs the same namespace and job. One of the others has
    /// lower values than ours and one higher, so that they would change a minimum and a maximum.</summary>
    private static readonly Target[] Others =
    [
        new("site", "demo", "slow", Slope: 1),
        new("site", "demo", "fast", Slope: 100),
        new("kube-system", "kube-etcd", "etcd", Slope: 50),
    ];

    private readonly Helm _helm = new();
    private readonly TempDirectory _folder = new();

    [Fact]
    public async Task The_series_of_other_programs_change_no_alert_no_panel_and_no_variable()
    {
        IEnumerable<string> alerts =
            await AlertQueriesAsync(ChartFiles.Operator, "metrics.prometheusRule.enabled=true");
        string[] queries =
        [
            .. alerts.Concat(DashboardTests.Expressions()).Concat(DashboardTests.VariableSelectors())
                .Select(Simplify).Where(query => !SelectorsOf(query).All(selector => IsOurs(selector.Name))).Distinct(),
        ];
        Assert.InRange(queries.Length, 100, 300);
        (string Series, string Values)[] own = [.. SeriesOf(Ours, queries)];

        string[] alone = await EvaluateAsync(queries, own);
        string[] beside = await EvaluateAsync(queries, [.. own, .. Others.SelectMany(each => SeriesOf(each, queries))]);

        Assert.Equal(queries.Length, alone.Length); // Each query has a result for our own series.
        Assert.Empty(beside.Except(alone));
        Assert.Equal(alone.Length, beside.Length);
    }

    [Fact]
    public async Task The_cluster_chart_has_the_alerts_of_the_operator_chart_for_its_own_members_only()
    {
        string[] own = await AlertQueriesAsync(ChartFiles.Cluster, "prometheusRule.enabled=true,fullnameOverride=demo");
        string source = await File.ReadAllTextAsync(
            Path.Combine(ChartFiles.Operator, "files", "alerts", "members.yaml"));
        const string Selector = """{namespace="site",job="demo"}""";

        Assert.Equal(source.Split("\n- alert: ").Length - 1, own.Length);
        Assert.All(own.SelectMany(SelectorsOf), selector => Assert.Equal(Selector, $"{{{selector.Matchers}}}"));
        Assert.Subset(
            (await AlertQueriesAsync(ChartFiles.Operator, "metrics.prometheusRule.enabled=true")).ToHashSet(),
            own.Select(query => query.Replace(Selector, "", StringComparison.Ordinal)).ToHashSet());
    }

    [Fact]
    public async Task The_alerts_survive_a_filter_that_drops_the_metrics_which_mark_our_targets()
    {
        string[] markers = ["kv_node_requests_in_flight", "kv_operator_build_info"];
        string[] queries =
        [
            .. (await AlertQueriesAsync(ChartFiles.Operator, "metrics.prometheusRule.enabled=true")).Select(Simplify)
                .Where(query => SelectorsOf(query).Any(selector => markers.Contains(selector.Name))).Distinct(),
        ];
        const string Labels = """namespace="site",job="demo",instance="demo-0",container""";
        (string Series, string Values)[] filtered =
        [
            .. SeriesOf(Ours, queries).Where(each => !markers.Contains(each.Series.Split('{')[0])),
            ($$"""up{{{Labels}}="kv-node"}""", "1x10"),
            ($$"""up{{{Labels}}="kv-operator"}""", "1x10"),
        ];

        Assert.InRange(queries.Length, 10, 100);
        Assert.Equal(queries.Length, (await EvaluateAsync(queries, filtered)).Length);
    }

    public void Dispose()
    {
        _helm.Dispose();
        _folder.Dispose();
    }

    private static bool IsOurs(string metric) =>
        metric.StartsWith("kv_", StringComparison.Ordinal) || metric.StartsWith("kvcluster_", StringComparison.Ordinal);

    /// <summary>Gives the variables their widest values, and removes what would hide a series or its absence.</summary>
    private static string Simplify(string query)
    {
        string widened = Variable().Replace(query, "=~\".*\"")
            .Replace("$__rate_interval", "5m", StringComparison.Ordinal)
            .Replace("absent(", "(", StringComparison.Ordinal)
            .Replace(" or vector(0)", "", StringComparison.Ordinal);
        return Threshold().Replace(widened, "").ReplaceLineEndings(" ");
    }

    private static IEnumerable<(string Name, string Matchers)> SelectorsOf(string query) =>
        Selector().Matches(LabelList().Replace(query, " "))
            .Select(match => (match.Groups["name"].Value, match.Groups["matchers"].Value));

    /// <summary>A series for each selector of the queries. Only our target has our own names.</summary>
    private static IEnumerable<(string Series, string Values)> SeriesOf(Target target, string[] queries)
    {
        foreach ((string name, string matchers) in queries.SelectMany(SelectorsOf).Distinct())
        {
            if (IsOurs(name) && target != Ours)
                continue;
            string labels = LabelsOf(target, name, matchers);
            if (!name.EndsWith("_bucket", StringComparison.Ordinal))
            {
                yield return ($"{name}{{{labels}}}", $"{name.Length}+{target.Slope}x10");
                continue;
            }

            yield return ($"{name}{{{labels},le=\"1\"}}", "0+1x10");
            yield return ($"{name}{{{labels},le=\"2\"}}", $"0+{target.Slope}x10");
            yield return ($"{name}{{{labels},le=\"+Inf\"}}", $"0+{target.Slope}x10");
        }
    }

    private static string LabelsOf(Target target, string metric, string matchers)
    {
        var labels = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (Match matcher in RequiredLabel().Matches(matchers))
            labels[matcher.Groups["label"].Value] = matcher.Groups["value"].Value;
        labels["namespace"] = target.Namespace;
        labels["job"] = target.Job;
        labels["instance"] = $"{target.Name}-0";
        if (metric.StartsWith("kvcluster_", StringComparison.Ordinal))
            labels["kvcluster"] = target.Name;
        if (metric.StartsWith("kubelet_", StringComparison.Ordinal))
            labels["persistentvolumeclaim"] = $"data-{target.Name}-0";
        if (metric.StartsWith("kube_", StringComparison.Ordinal))
            labels["poddisruptionbudget"] = target.Name;
        if (metric.StartsWith("leader_election_", StringComparison.Ordinal))
            labels["name"] = target == Ours ? "kv-operator" : target.Name; // the name of the Lease
        return string.Join(',', labels.Select(label => $"{label.Key}=\"{label.Value}\""));
    }

    /// <summary>promtool prints a result only if it is unexpected, so each query is expected to have none.</summary>
    /// <returns>Each query that has a result, with that result.</returns>
    private async Task<string[]> EvaluateAsync(string[] queries, (string Series, string Values)[] series)
    {
        IEnumerable<JsonNode> inputs = series.Distinct()
            .Select(each => new JsonObject { ["series"] = each.Series, ["values"] = each.Values });
        IEnumerable<JsonNode> checks =
            queries.Select(query => new JsonObject { ["expr"] = query, ["eval_time"] = "10m" });
        var test = new JsonObject
        {
            ["interval"] = "1m",
            ["input_series"] = new JsonArray([.. inputs]),
            ["promql_expr_test"] = new JsonArray([.. checks]),
        };
        await File.WriteAllTextAsync(_folder["test.yaml"], $$"""{ "tests": [{{test.ToJsonString()}}] }""");

        (_, string output, string error) = await Tool.TryAsync(
            new ProcessStartInfo("promtool", ["test", "rules", _folder["test.yaml"]]), TimeSpan.FromMinutes(2));
        return [.. Result().Matches(output + error).Select(result => result.Value)];
    }

    private async Task<string[]> AlertQueriesAsync(string chart, string values) =>
    [
        .. (await _helm.RenderAsync(chart, "--set", values)).Single(each => each.Text("kind") == "PrometheusRule")
            .Items("spec", "groups").SelectMany(group => group.Items("rules")).Select(rule => rule.Text("expr")!),
    ];

    /// <summary>A matcher's operator with a dashboard variable as its value.</summary>
    [GeneratedRegex("""=~?"\$[a-z]+["]""")]
    private static partial Regex Variable();

    /// <summary>A comparison with a constant, such as "> 1024 ^ 3".</summary>
    [GeneratedRegex(@" (==|>=|>|<) [0-9.]+( [*^] [0-9]+)?")]
    private static partial Regex Threshold();

    [GeneratedRegex(@"\b(by|on) \([^)]*\)")]
    private static partial Regex LabelList();

    /// <summary>Any name with an underscore that is not a function, so that new families of metrics count too.
    /// </summary>
    [GeneratedRegex("""(?<![\w"])(?<name>(?>[a-z]+_\w+))(?! ?\()(\{(?<matchers>[^}]*)\})?""")]
    private static partial Regex Selector();

    /// <summary>A matcher that needs a label, and the first value that it accepts.</summary>
    [GeneratedRegex("""(?<label>\w+)=~?"(?<value>\w+)""")]
    private static partial Regex RequiredLabel();

    [GeneratedRegex(@"expr: .*\n *exp: .*\n *got: .*")]
    private static partial Regex Result();
}
