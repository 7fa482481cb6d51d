using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Operator.Planning;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Docs;

/// <summary>Every documented command must be run here, covered by a named test, or exempted with a reason.</summary>
[Kubernetes(KubernetesAttribute.Both)]
public sealed partial class CommandTests(ApiServerFixture api) : IClassFixture<ApiServerFixture>, IDisposable
{
    private readonly TempDirectory _folder = new();

    [Fact]
    public void Every_command_has_its_line_in_the_table_and_every_line_a_command()
    {
        string[] unknown =
        [
            .. DocCommand.All.Where(command => CommandTable.LineOf(command) < 0)
                .Select(command => $"{command.Document}: {command.Text}"),
        ];
        string[] unused =
        [
            .. CommandTable.Lines.Index()
                .Where(line => DocCommand.All.All(command => CommandTable.LineOf(command) != line.Index))
                .Select(line => line.Item.Begins),
        ];

        Assert.Empty(unknown);
        Assert.Empty(unused);
        Assert.Empty(CommandTable.Names.Except(DocCommand.Named));
        Assert.InRange(DocCommand.All.Count, 40, 500);
        Assert.Empty(DocCommand.Unmarked);
    }

    [Fact]
    public void Tests_named_in_the_command_table_exist_and_mention_the_command()
    {
        foreach ((string begins, Verification how) in CommandTable.Lines.Where(
            line => line.Verification.File.Length > 0))
        {
            string source = File.ReadAllText(Path.Combine(ChartFiles.Root, "tests", how.File));
            Assert.Matches($@"\[(Fact|RealFact|Theory)[^;]*? {how.Method}\(", source);
            Assert.All(how.Words, word => Assert.True(
                source.Contains(word, StringComparison.Ordinal), $"{how.File} does not say {word}, for {begins}."));
        }
    }

    /// <summary>The docs cite tests as evidence, so those tests must exist.</summary>
    [Fact]
    public void Test_classes_named_in_the_docs_exist()
    {
        string pages = string.Join('\n', DocPage.All
            .Where(page => page.Name.StartsWith("docs/", StringComparison.Ordinal)).Select(page => page.Text));
        string sources = string.Join('\n', Directory.EnumerateFiles(
            Path.Combine(ChartFiles.Root, "tests"), "*.cs", SearchOption.AllDirectories).Select(File.ReadAllText));
        string[] named =
        [
            .. TestNames().Matches(pages).Select(match => match.Groups[1].Value).Distinct(),
        ];

        Assert.InRange(named.Length, 5, 50);
        Assert.All(named, name => Assert.Contains($" class {name}", sources, StringComparison.Ordinal));
    }

    /// <summary>Runs the commands in a shell, with only their placeholders replaced. The API server has the clusters
    /// named in the docs, but no operator runs.</summary>
    [Fact]
    public async Task Commands_that_can_be_run_here_succeed()
    {
        await api.ClustersDefinedAsync();
        string space = await api.NamespaceAsync();
        foreach (string name in new[] { "demo", "store", "heir" })
            await PrepareAsync(space, name);
        await api.Client.CreateAsync(ObjectPath.Of("coordination.k8s.io/v1", "leases", space), JsonFields.ParseObject(
            """
            { "apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": { "name": "kv-operator" },
              "spec": { "holderIdentity": "nobody" } }
            """));
        string[] commands =
        [
            .. DocCommand.All.Where(command => CommandTable.VerificationOf(command) is { IsRun: true })
                .Select(command => command.Text).Distinct(),
        ];

        await DocShell.RunAsync(
            commands.Select(command => (command, In(space, command))),
            "PATH=$KV_PROGRAMS:$PATH",
            new Dictionary<string, string>
            {
                ["KUBECONFIG"] = await ConfigureAsync(space),
                ["KUBECACHEDIR"] = _folder["cache"],
                ["KV_PROGRAMS"] = AppContext.BaseDirectory,
            },
            TimeSpan.FromSeconds(120));

        Assert.InRange(commands.Length, 15, 100);
    }

    public void Dispose() => _folder.Dispose();

    [GeneratedRegex(@"`(\w+(?:Tests|Scenarios))`")]
    private static partial Regex TestNames();

    /// <summary>Replaces a command's placeholders with this test's names.</summary>
    private static string In(string space, string command) => command
        .Replace("--namespace data", $"--namespace {space}", StringComparison.Ordinal)
        .Replace("NAMESPACE", space, StringComparison.Ordinal)
        .Replace("MEMBER", "demo-0", StringComparison.Ordinal)
        .Replace("VERSION", Releases.Current, StringComparison.Ordinal)
        .Replace("NAME", "demo", StringComparison.Ordinal);

    private async Task<string> ConfigureAsync(string space)
    {
        string path = _folder["kubeconfig"];
        Kubeconfig.Write(path, api.Server.Url, api.Server.AuthorityPem, SharedApiServer.AdminToken);
        await Tool.RunAsync(
            new ProcessStartInfo(
                "kubectl", ["--kubeconfig", path, "config", "set-context", "--current", "--namespace", space]),
            TimeSpan.FromSeconds(20));
        return path;
    }

    /// <summary>Creates a cluster and those operator-made objects that the commands read.</summary>
    private async Task PrepareAsync(string space, string name)
    {
        string path = ObjectPath.Of("kvoperator.io/v1", "kvclusters", space);
        string bootstrap = name == "heir"
            ? """, "bootstrap": { "fromEtcd": { "endpoints": [ "http://10.0.0.7:2379" ] } }"""
            : "";
        await api.Client.CreateAsync(path, JsonFields.ParseObject(
            $$"""
            { "apiVersion": "kvoperator.io/v1", "kind": "KvCluster", "metadata": { "name": "{{name}}" },
              "spec": { "replicas": 3, "storage": { "size": "1Gi" }{{bootstrap}} } }
            """));

        // No operator runs here, so the status must also cover the generations that the commands create.
        await api.Client.MergeAsync($"{path}/{name}/status", JsonFields.ParseObject(
            """
            { "status": { "message": "All is as wanted.", "certificatesExpireAt": "2030-01-01T00:00:00Z",
              "observedGeneration": 100, "snapshots": { "nextRun": "2030-01-01T00:00:00Z" }, "conditions": [
              { "type": "Ready", "status": "True", "reason": "AllAsWanted", "message": "",
                "lastTransitionTime": "2026-01-01T00:00:00Z" } ] } }
            """));
        foreach ((string kind, string made, string spec) in new[]
        {
            ("Secret", $"{name}-ca", "{}"),
            ("Pod", $"{name}-0", """{ "containers": [ { "name": "node", "image": "kv-node" } ] }"""),
            ("PersistentVolumeClaim", $"data-{name}-0",
                """{ "accessModes": [ "ReadWriteOnce" ], "resources": { "requests": { "storage": "1Gi" } } }"""),
        })
        {
            JsonObject value = JsonFields.ParseObject(
                $$"""
                { "apiVersion": "v1", "kind": "{{kind}}",
                  "metadata": { "name": "{{made}}", "labels": { "kvoperator.io/cluster": "{{name}}" } } }
                """);
            if (kind != "Secret")
                value["spec"] = JsonFields.ParseObject(spec);
            await api.Client.CreateAsync(ObjectPath.Core($"{kind.ToLowerInvariant()}s", space), value);
        }
    }
}
