using System.Text.Json.Nodes;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Charts;

/// <summary>A later values file replaces the S3 bucket or the Secret of the chart's own files.</summary>
public sealed class StoreSwitchTests(ApiServerFixture api) : IClassFixture<ApiServerFixture>, IDisposable
{
    private const string Google = """{"gcs":{"bucket":"backups"}}""";
    private const string Azure = """{"azure":{"account":"company","container":"backups"}}""";

    private static readonly string[] Programs = ["helm", "helm3"];

    private readonly TempDirectory _folder = new();

    [Theory]
    [InlineData("{ s3: null, gcs: { bucket: backups } }", Google)]
    [InlineData("{ s3: null, azure: { account: company, container: backups } }", Azure)]
    [InlineData("{ s3: { bucket: own, credentialsSecret: null, addressing: null } }", """{"s3":{"bucket":"own"}}""")]
    public async Task Both_destinations_of_a_standby_can_be_changed(string destination, string expected)
    {
        string own = $$"""
            spec:
              snapshots: { destination: {{destination}} }
              standby: { destination: {{destination}} }
            """;
        string[] flags = await FlagsAsync(own, ValuesFiles.Production, ValuesFiles.Standby);
        foreach (string program in Programs)
        {
            using var helm = new Helm(program: program);

            JsonObject cluster = Assert.Single(await helm.RenderAsync(ChartFiles.Cluster, flags));

            Assert.Equal(expected, StoresOf(cluster, "snapshots"));
            Assert.Equal(expected, StoresOf(cluster, "standby"));
            Assert.Equal(
                [ValuesFiles.Recipient], cluster.Texts("spec", "snapshots", "destination", "encryption", "recipients"));
        }
    }

    /// <summary>Helm treats a null differently when it merges new values with the stored ones.</summary>
    [Theory]
    [InlineData("helm")]
    [InlineData("helm3")]
    public async Task A_removed_store_does_not_return_with_an_upgrade(string program)
    {
        await api.ClustersDefinedAsync();
        string space = $"--namespace={await api.NamespaceAsync()}";
        using var helm = new Helm(api.Kubectl.Kubeconfig, program);
        const string Own = "spec: { snapshots: { destination: { s3: null, gcs: { bucket: backups } } } }";
        string[] files = await FlagsAsync(Own, ValuesFiles.Production);
        string[][] runs = [files, ["--reuse-values"], ["--reset-then-reuse-values", .. files], []];

        foreach (string[] flags in runs)
        {
            await helm.RunAsync(["upgrade", "--install", "demo", ChartFiles.Cluster, space, .. flags]);

            JsonObject cluster = JsonFields.ParseObject(await api.Kubectl.RunAsync("get", "kvc/demo", space, "-ojson"));
            Assert.Equal(Google, StoresOf(cluster, "snapshots"));
        }
    }

    [Fact]
    public async Task A_required_field_of_a_store_cannot_be_removed()
    {
        using var helm = new Helm();
        string[] flags =
            await FlagsAsync("spec: { snapshots: { destination: { s3: { bucket: null } } } }", ValuesFiles.Production);

        string error = await helm.FailAsync(["template", "demo", ChartFiles.Cluster, .. flags]);

        Assert.Contains("bucket", error, StringComparison.Ordinal);
    }

    public void Dispose() => _folder.Dispose();

    private static string StoresOf(JsonObject cluster, string user)
    {
        JsonObject destination = cluster.Map("spec", user, "destination")!.DeepClone().AsObject();
        destination.Remove("compression");
        destination.Remove("encryption");
        return destination.ToJsonString();
    }

    /// <summary>Helm's flags for the chart's files, followed by the user's own values.</summary>
    private async Task<string[]> FlagsAsync(string own, params string[] files)
    {
        await File.WriteAllTextAsync(_folder["filled.yaml"], ValuesFiles.FilledIn);
        await File.WriteAllTextAsync(_folder["own.yaml"], own);
        IEnumerable<string> ofChart = files.Select(file => Path.Combine(ChartFiles.Cluster, file));
        string[] paths = [.. ofChart, _folder["filled.yaml"], _folder["own.yaml"]];
        return [.. paths.Select(path => $"--values={path}")];
    }
}
