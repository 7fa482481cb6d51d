using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Charts;

/// <summary>A map whose entries are all commented out is null. Helm 3 and Helm 4 treat that null differently.</summary>
public sealed class EmptyMapTests : IDisposable
{
    private static readonly string[] Programs = ["helm", "helm3"];

    /// <summary>The maps whose defaults a null removes, so that it differs from leaving the map out.</summary>
    private static readonly string[] Removable = ["resources", "dashboards.labels", "spec"];

    /// <summary>Matches the maps for which a null is refused, because it could weaken the backups or the security.
    /// </summary>
    private const string Guarded = @"^(image|members|rbac|networkPolicy)\b|^spec\.storage|" +
        @"^spec\.(archive|snapshots|upgrade|bootstrap|auth|tls|networkPolicy|compaction)(?!\.resources)";

    private readonly TempDirectory _folder = new();

    [Theory]
    [InlineData("kv-operator", 1)]
    [InlineData("kv-operator", 2)]
    [InlineData("kv-operator", 3)]
    [InlineData("kv-cluster", 1)]
    [InlineData("kv-cluster", 2)]
    [InlineData("kv-cluster", 3)]
    [InlineData("kv-cluster", 4)]
    public async Task Every_map_of_the_schema_may_be_empty_or_null(string name, int depth)
    {
        string chart = Path.Combine(ChartFiles.Folder, name);
        JsonObject schema =
            JsonFields.ParseObject(await File.ReadAllTextAsync(Path.Combine(chart, "values.schema.json")));
        string empty = ValuesOf(schema, "", depth, (parent, key, _) => parent[key] = new JsonObject()).ToJsonString();
        string omitted = ValuesOf(schema, "", depth, (_, _, _) => { }).ToJsonString();
        string nulls = ValuesOf(schema, "", depth, (parent, key, path) =>
        {
            if (!Removable.Contains(path) && !Regex.IsMatch(path, Guarded))
                parent[key] = null;
        }).ToJsonString();

        Assert.NotEqual(omitted, nulls);
        foreach (string program in Programs)
        {
            await RenderAsync(program, chart, empty);
            Assert.Equal(await RenderAsync(program, chart, omitted), await RenderAsync(program, chart, nulls));
        }
    }

    [Theory]
    [InlineData("spec: { repair: null }", """{"replicas":3,"storage":{"size":"1Gi"}}""")]
    [InlineData("spec: { resources: { limits: null } }", """{"replicas":3,"resources":{},"storage":{"size":"1Gi"}}""")]
    public async Task A_null_map_is_left_out_of_the_spec(string values, string spec)
    {
        foreach (string program in Programs)
        {
            JsonObject cluster = Assert.Single(YamlReader.Read(await RenderAsync(program, ChartFiles.Cluster, values)));

            Assert.Equal(spec, cluster.Map("spec")!.ToJsonString());
        }
    }

    [Fact]
    public async Task The_notes_name_a_part_of_the_spec_that_a_null_has_removed() => Assert.Contains(
        "NOTE: spec.repair is null",
        await RunAsync("helm", "spec: { repair: null }", "install", "rel", ChartFiles.Cluster, "--dry-run=client"),
        StringComparison.Ordinal);

    [Theory]
    [InlineData("spec", "spec:\n  # replicas: 5")]
    [InlineData("spec.archive", "spec:\n  archive:\n    # keepFor: 14d")]
    [InlineData("spec.snapshots", "spec: { snapshots: null }")]
    [InlineData("spec.snapshots.retention", "spec: { snapshots: { retention: null } }")]
    [InlineData("spec.snapshots.destination.encryption", "spec: { snapshots: { destination: { encryption: null } } }")]
    [InlineData("spec.auth", "spec: { auth: null }")]
    [InlineData("spec.tls.client", "spec: { tls: { client: null } }")]
    [InlineData("spec.storage", "spec:\n  storage:\n    # size: 30Gi")]
    [InlineData("spec.storage.retention", "spec: { storage: { retention: null } }")]
    [InlineData(
        "spec.networkPolicy.clientsFrom[0].podLabels",
        "spec: { networkPolicy: { clientsFrom: [{ namespaceName: shop, podLabels: null }] } }")]
    public async Task A_null_cannot_weaken_the_production_values(string path, string values)
    {
        await File.WriteAllTextAsync(
            _folder["site.yaml"],
            "spec: { snapshots: { destination: { s3: { bucket: backups }, encryption: { recipients: [" +
            $"age1{new string('q', 58)}] }} }} }} }}");
        string production = Path.Combine(ChartFiles.Cluster, "values-production.yaml");
        foreach (string program in Programs)
        {
            Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => RunAsync(
                program, values, "template", "rel", ChartFiles.Cluster, "-f", production, "-f", _folder["site.yaml"]));

            Assert.Contains($"{path} is null or has only comments", refusal.Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("image")]
    [InlineData("members")]
    [InlineData("rbac")]
    [InlineData("networkPolicy")]
    public async Task A_null_cannot_bring_back_the_operators_wider_defaults(string key)
    {
        foreach (string program in Programs)
        {
            Exception refusal =
                await Assert.ThrowsAnyAsync<Exception>(() => RenderAsync(program, ChartFiles.Operator, $"{key}:"));

            Assert.Contains($"{key} is null or has only comments", refusal.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_null_removes_the_defaults_of_a_map_that_goes_to_Kubernetes()
    {
        const string Values = """
            resources:
            podSecurityContext: { runAsUser: null, seccompProfile: null }
            securityContext: { readOnlyRootFilesystem: null }
            dashboards: { enabled: true, labels: null }
            """;
        foreach (string program in Programs)
        {
            string rendered = await RenderAsync(program, ChartFiles.Operator, Values);

            Assert.DoesNotMatch(
                "memory: 256Mi|runAsUser: 65532|RuntimeDefault|Filesystem: true|grafana_dashboard:", rendered);
        }
    }

    public void Dispose() => _folder.Dispose();

    /// <summary>Builds values that reach each map at the given depth, and lets <paramref name="write"/> fill in that
    /// map. It turns on the features on the way, so that their templates run. It skips maps with required fields.
    /// </summary>
    private static JsonObject ValuesOf(
        JsonObject schema, string prefix, int depth, Action<JsonObject, string, string> write)
    {
        var values = new JsonObject();
        foreach ((string key, JsonNode? node) in schema.Map("properties") ?? [])
        {
            JsonObject property = node!.AsObject();
            bool isMap = property["type"]?.ToJsonString().Contains("object", StringComparison.Ordinal) == true;
            if (key == "enabled")
                values[key] = true;
            if (!isMap || property.ContainsKey("required"))
                continue;
            if (depth == 1)
                write(values, key, prefix + key);
            else
                values[key] = ValuesOf(property, $"{prefix}{key}.", depth - 1, write);
        }

        return values;
    }

    private Task<string> RenderAsync(string program, string chart, string values) =>
        RunAsync(program, values, "template", "rel", chart);

    private async Task<string> RunAsync(string program, string values, params string[] arguments)
    {
        await File.WriteAllTextAsync(_folder["values.yaml"], values);
        using var helm = new Helm(program: program);
        return await helm.RunAsync([.. arguments, "--values", _folder["values.yaml"]]);
    }
}
