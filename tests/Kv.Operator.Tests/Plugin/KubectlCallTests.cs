using System.Text.Json.Nodes;
using Kv.Plugin.Kube;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Tests how the plugin runs the real kubectl.</summary>
public sealed class KubectlCallTests
{
    [Fact]
    public async Task A_failure_names_its_cause_even_if_kubectl_has_not_read_its_input()
    {
        var kubectl = new Kubectl(["--no-such-flag=1"], Namespace: null, TestContext.Current.CancellationToken);
        var largerThanAPipe = new JsonObject { ["data"] = new string('x', 2 << 20) };

        var failure = await Assert.ThrowsAsync<PluginException>(() => kubectl.CreateAsync(largerThanAPipe));

        Assert.Contains("--no-such-flag", failure.Message, StringComparison.Ordinal);
    }
}
