using System.Reflection;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Json;
using Kv.Kubernetes.Metrics;
using Kv.Operator.Api;
using Kv.Operator.Hosting;
using Kv.Operator.StatusPage;
using Kv.Plugin.Clusters;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Operator.Tests.Health;

/// <summary>Checks that every view of a cluster's health says what status.problems says.</summary>
internal static partial class HealthViews
{
    public static string[] ReasonsOf(V1KvCluster cluster) =>
        [.. (cluster.Status.Problems ?? []).Select(each => each.Reason)];

    public static void MustAgree(V1KvCluster cluster)
    {
        if (cluster.Status.Phase is null)
            return;
        IList<KvProblem> problems = cluster.Status.Problems ?? [];
        JsonNode json = KubernetesJson.SerializeToNode(cluster);

        Assert.All(problems, each => Assert.Matches("^(Now|Today|Soon) .", $"{each.Urgency} {each.Advice}"));
        Assert.All(problems, each => Assert.DoesNotContain("NAME", each.Advice, StringComparison.Ordinal));
        Assert.Equal(problems.FirstOrDefault()?.Urgency ?? "None", Column(json, "Attention"));
        Assert.Equal(Column(json, "Backup-Age") == "", Column(json, "Backup") == "None");
        CheckMessage(cluster, Column(json, "Message"));
        CheckPlugin(cluster, new ClusterView(json));
        CheckPage(cluster);
        CheckMetric(cluster);
    }

    private static string Column(JsonNode cluster, string name) => cluster.Text(typeof(V1KvCluster)
        .GetCustomAttributes<GenericAdditionalPrinterColumnAttribute>().Single(each => each.Name == name).JsonPath);

    private static void CheckMessage(V1KvCluster cluster, string message)
    {
        bool isReady = cluster.Status.Conditions!.Any(each => each is { Type: "Ready", Status: "True" });
        if (cluster.Status.Problems is not [var worst, ..])
        {
            Assert.Equal(isReady, CallsHealthy().IsMatch(message));
            return;
        }

        Assert.DoesNotMatch(CallsHealthy(), KubernetesJson.Serialize(cluster.Status));
        if (isReady)
            Assert.Contains(worst.Message, message, StringComparison.Ordinal);
    }

    private static void CheckPlugin(V1KvCluster cluster, ClusterView view)
    {
        DateTimeOffset now = cluster.Status.ObservedAt!.Value;
        using var text = new StringWriter();
        bool exitsWithZero = new StatusScreen(new Screen(text, TextReader.Null, 999, hasColor: false), view, now)
            .Write(pods: null, snapshots: null);

        IReadOnlyList<Problem> found = Diagnosis.Of(view, new MemberPods(view, null), now);
        Assert.Equal(ReasonsOf(cluster), found.Select(each => each.Reason));
        Assert.Equal(cluster.Status.Problems is null, exitsWithZero);
        Assert.False(!exitsWithZero && CallsHealthy().IsMatch($"{text}"), $"{text}");
    }

    private static void CheckPage(V1KvCluster cluster)
    {
        string section = $"{PageView.Of(new PageData { Clusters = [cluster] }).Parts[^1].Element}";

        Assert.All(ReasonsOf(cluster), reason => Assert.Contains(reason, section, StringComparison.Ordinal));
        Assert.Equal(CallsHealthy().IsMatch(cluster.Status.Message!), CallsHealthy().IsMatch(section));
    }

    private static void CheckMetric(V1KvCluster cluster)
    {
        using var metrics = new RuntimeMetrics();
        _ = new ClusterMetrics(metrics.Meter, () => [cluster], _ => []);

        Assert.Equal(
            (cluster.Status.Problems ?? []).Select(each => $"{each.Reason} {each.Urgency}").Distinct().Order(),
            Sample().Matches(metrics.Exporter.Write()).Select(each => $"{each.Groups[1]} {each.Groups[2]}").Order());
    }

    [GeneratedRegex(@"cluster is healthy|\bHealthy\b")]
    private static partial Regex CallsHealthy();

    [GeneratedRegex("""kvcluster_problem\{.*reason="(\w+)",urgency="(\w+)"\} 1""")]
    private static partial Regex Sample();
}
