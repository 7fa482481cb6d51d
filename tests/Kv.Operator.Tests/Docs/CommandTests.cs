using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Docs;

/// <summary>Runs the documented commands that need only an API server.</summary>
[Kubernetes(KubernetesAttribute.Both)]
public sealed class CommandTests(ApiServerFixture api) : IClassFixture<ApiServerFixture>, IDisposable
{
    private readonly TempDirectory _folder = new();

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

        Assert.NotEmpty(commands);
    }

    public void Dispose() => _folder.Dispose();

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
