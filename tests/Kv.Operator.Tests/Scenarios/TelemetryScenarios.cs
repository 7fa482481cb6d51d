using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Tests the telemetry that members export when the spec enables it.</summary>
[Collection(UntimedScenarioCollection.Name)]
[OutsideGate("GoldenTests checks the settings of the pods, and ExportTests the export.")]
public sealed class TelemetryScenarios(ScenarioFixture site)
{
    [Fact]
    public async Task Enabling_telemetry_rolls_the_members_and_sets_resource_attributes()
    {
        Assert.SkipWhen(ScenarioFixture.IsForeign, "The collector is out of reach for the pods of this Kubernetes.");
        await using var collector = OtlpCollector.Start();
        ScenarioCluster cluster = await site.SharedClusterAsync();
        HashSet<string> before = [.. cluster.Pods.Select(pod => pod.Uid())];
        string secret = site.NextName("collector");
        await site.Client.CreateAsync(new V1Secret
        {
            Metadata = new V1ObjectMeta { Name = secret, NamespaceProperty = site.Space },
            StringData = new Dictionary<string, string> { ["headers"] = "tenant=one" },
        });

        await cluster.ChangeAsync(new JsonObject { ["env"] = Variables(collector.Url, secret) }.ToJsonString());
        await cluster.UntilReadyAsync();
        string[] members = [.. cluster.Pods.Select(pod => pod.Name()).Order(StringComparer.Ordinal)];
        await collector.WaitForAsync(each => InstancesOf(each).SequenceEqual(members));

        Assert.DoesNotContain(cluster.Pods, pod => before.Contains(pod.Uid()));
        Assert.Contains("tenant: one", collector.Headers);
        Assert.All(collector.Points, point =>
        {
            string member = point.Resource["service.instance.id"];
            Assert.Equal(
                (cluster.Name, site.Space, site.Space, member, cluster.PodOf(member).Spec.NodeName, "here"),
                (point.Resource["service.name"], point.Resource["service.namespace"],
                    point.Resource["k8s.namespace.name"], point.Resource["k8s.pod.name"],
                    point.Resource["k8s.node.name"], point.Resource["deployment.environment.name"]));
        });
        cluster.Guard.MustHaveSeenNothingWrong();
    }

    private static JsonArray Variables(Uri collector, string secret) =>
    [
        Variable("OTEL_EXPORTER_OTLP_ENDPOINT", collector.ToString()),
        Variable("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf"),
        Variable("OTEL_METRIC_EXPORT_INTERVAL", "500"),
        Variable("OTEL_RESOURCE_ATTRIBUTES", "deployment.environment.name=here"),
        new JsonObject
        {
            ["name"] = "OTEL_EXPORTER_OTLP_HEADERS",
            ["valueFrom"] = new JsonObject
            {
                ["secretKeyRef"] = new JsonObject { ["name"] = secret, ["key"] = "headers" },
            },
        },
    ];

    private static JsonObject Variable(string name, string value) => new() { ["name"] = name, ["value"] = value };

    private static IEnumerable<string> InstancesOf(OtlpCollector collector) => collector.Points
        .Where(point => point.Metric == "etcd_server_is_leader")
        .Select(point => point.Resource["service.instance.id"])
        .Distinct()
        .Order(StringComparer.Ordinal);
}
