using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.Json;

namespace Kv.Operator.Tests.Resources;

public sealed class ToolPodEgressTests
{
    [Fact]
    public async Task The_operators_egress_policy_admits_the_status_port_of_every_tool()
    {
        using var helm = new Helm();
        IReadOnlyList<JsonObject> rendered = await helm.RenderAsync(
            ChartFiles.Operator, "--set", "networkPolicy.enabled=true,networkPolicy.egress.enabled=true");

        JsonObject rule = rendered.Single(each => each.Text("kind") == "NetworkPolicy").Items("spec", "egress").Last();
        JsonObject? selector = rule.Items("to").Single().Map("podSelector", "matchLabels");

        Assert.Equal(ClusterLayout.MetricsPort, (long?)rule.Items("ports").Single()["port"]);
        Assert.NotNull(selector);
        foreach (V1Pod pod in ToolPodTests.Builders.Keys.Select(ToolPodTests.Build))
            Assert.All(selector, label => Assert.Equal((string?)label.Value, pod.GetLabel(label.Key)));
    }
}
