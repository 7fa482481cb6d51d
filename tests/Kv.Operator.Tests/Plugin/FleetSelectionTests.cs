using System.Text.Json.Nodes;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Sandbox;
using Kv.Plugin.Kube;
using Kv.Sandbox.Client;
using Kv.Testing;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Runs <c>kubectl kv status</c> with a real kubectl. No operator runs, so each cluster needs attention.
/// </summary>
public sealed class FleetSelectionTests(ApiServerFixture api) : IClassFixture<ApiServerFixture>
{
    [Fact]
    public async Task Clusters_are_selected_by_namespace_and_by_label()
    {
        using var folder = new TempDirectory();
        Kubeconfig.Write(folder["kubeconfig"], api.Server.Url, api.Server.AuthorityPem, SharedApiServer.AdminToken);
        await api.ClustersDefinedAsync();
        (string east, string west) = (await api.NamespaceAsync(), await api.NamespaceAsync());
        await CreateAsync(east, "a", team: east);
        await CreateAsync(east, "b", team: "other");
        await CreateAsync(west, "c", team: east);

        Assert.Equal("a b", await ListAsync());
        Assert.Equal("a", await ListAsync($"--selector=team={east}"));
        Assert.Equal("a c", await ListAsync("-A", "-l", $"team={east}"));

        async Task<string> ListAsync(params string[] flags)
        {
            string json = await new KubectlPlugin(folder["kubeconfig"], east)
                .ExpectAsync(2, "", ["status", "-o", "json", .. flags]);
            return string.Join(' ', JsonNode.Parse(json).Items("items").Select(each => each.Text("name")).Order());
        }
    }

    private Task<string> CreateAsync(string space, string name, string team) => api.Kubectl.RunWithAsync(
        $$"""
        apiVersion: kvoperator.io/v1
        kind: KvCluster
        metadata: { name: {{name}}, labels: { team: {{team}} } }
        spec: {}
        """,
        "create", "--namespace", space, "-f", "-");
}
