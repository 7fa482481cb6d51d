using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Sandbox;
using Kv.Testing;

namespace Kv.Operator.Tests.Docs;

/// <summary>Validates the YAML examples in the docs: objects and fragments with an API server, and chart values with
/// Helm.</summary>
[Kubernetes(KubernetesAttribute.Both)]
public sealed partial class ExampleTests(ApiServerFixture api) : IClassFixture<ApiServerFixture>, IDisposable
{
    private const string ChartValues = "# Values for the kv-operator chart\n";
    private const string ClusterChartValues = "# Values for the kv-cluster chart";

    private readonly TempDirectory _folder = new();

    public static TheoryData<string, string> Examples
    {
        get
        {
            var all = new TheoryData<string, string>();
            foreach (DocPage page in DocPage.All)
            {
                foreach (Match block in Blocks().Matches(page.Text))
                    all.Add(page.Name, block.Groups[1].Value);
            }

            return all;
        }
    }

    [Theory]
    [MemberData(nameof(Examples))]
    public async Task A_documented_example_is_accepted(string document, string yaml)
    {
        if (yaml.StartsWith(ChartValues, StringComparison.Ordinal))
        {
            string values = _folder["values.yaml"];
            await File.WriteAllTextAsync(values, yaml);
            using var helm = new Helm();
            Assert.NotEmpty(await helm.RenderAsync(ChartFiles.Operator, "--values", values));
            return;
        }

        if (yaml.StartsWith(ClusterChartValues, StringComparison.Ordinal))
            yaml = await RenderClusterAsync(yaml);

        await api.ClustersDefinedAsync();
        string space = await api.NamespaceAsync();
        string[] apply = ["apply", "--dry-run=server", "--validate=strict", "--namespace", space, "-o", "json"];
        (int code, string output, string error) = await api.Kubectl.TryAsync([.. apply, "-f", "-"], Whole(yaml));
        Assert.True(code == 0, $"{document}: {output}{error}");
        Assert.DoesNotContain("unknown field", output + error, StringComparison.Ordinal);

        JsonNode stored = JsonNode.Parse(output)!;
        foreach (JsonNode? each in stored["items"]?.AsArray() ?? [stored])
        {
            if ((string?)each!["kind"] == ResourceKinds.Cluster)
                MustBeClosed(KubernetesJson.Deserialize<V1KvCluster>(each.ToJsonString()));
        }
    }

    [Fact]
    public void There_are_examples() => Assert.InRange(Examples.Count, 8, 80);

    public void Dispose() => _folder.Dispose();

    /// <summary>Each port requires credentials, as in the clusters that the outsider tries on real nodes, unless the
    /// example asks for plain text.</summary>
    private static void MustBeClosed(V1KvCluster cluster)
    {
        TlsSpec? asked = cluster.Spec.Tls;
        KvClusterSpec spec = SecuritySettings.SpecOf(cluster);
        bool needsCredentials = spec.Tls?.Client is { } client &&
            (client.RequireClientCertificate == true || spec.Auth?.Enabled == true);
        Assert.True(needsCredentials || asked?.Client is { Enabled: false } or { AllowPlainText: true });
        Assert.True(spec.Tls?.Peer is not null || asked?.Peer?.Enabled == false);
    }

    /// <summary>Returns the KvCluster that the values give on top of the production values.</summary>
    private async Task<string> RenderClusterAsync(string yaml)
    {
        await File.WriteAllTextAsync(_folder["own.yaml"], yaml);
        await File.WriteAllTextAsync(_folder["filled.yaml"], ValuesFiles.FilledIn);
        using var helm = new Helm();
        string rendered = await helm.RunAsync(
            "template", "demo", ChartFiles.Cluster, "--show-only", "templates/cluster.yaml",
            "--values", Path.Combine(ChartFiles.Cluster, ValuesFiles.Production),
            "--values", _folder["filled.yaml"], "--values", _folder["own.yaml"]);
        string manifest = rendered[rendered.IndexOf("apiVersion:", StringComparison.Ordinal)..];
        return manifest.Replace("  namespace: \"default\"\n", "", StringComparison.Ordinal);
    }

    /// <summary>Completes a YAML fragment to a full object.</summary>
    private static string Whole(string yaml)
    {
        const string Head = "apiVersion: kvoperator.io/v1\nkind: KvCluster\nmetadata: { name: demo }\n";
        return yaml.StartsWith("apiVersion:", StringComparison.Ordinal) ? yaml : Head + yaml;
    }

    [GeneratedRegex("(?ms)^```yaml\n(.*?)^```$")]
    private static partial Regex Blocks();
}
