using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Sets up a source cluster named east with the production values and a MinIO bucket, and runs shell commands
/// with the plugin. Further clusters in the same namespace stand for the other sites.</summary>
public abstract class ProductionSitesTest : RealNodeTest, IDisposable
{
    private protected static TimeSpan Patience { get; } = TimeSpan.FromMinutes(15);

    /// <summary>The shell's home directory.</summary>
    private protected TempDirectory Folder { get; } = new();

    /// <summary>Further shell functions for the commands of a test.</summary>
    private protected abstract string Functions { get; }

    public void Dispose()
    {
        Folder.Dispose();
        GC.SuppressFinalize(this);
    }

    private protected async Task<MinioBucket> StartBucketAsync()
    {
        await RunAsync(
            "age-keygen -o $HOME/identity",
            "here create secret generic east-backup-identity --from-file=$HOME/identity",
            $"here {MinioBucket.CreateSecret}",
            $"here {MinioBucket.CreateSecret.Replace("s3-access", "s3-west", Ordinal)}",
            "here label namespace $SPACE pod-security.kubernetes.io/enforce=restricted");
        return await MinioBucket.StartAsync();
    }

    private protected async Task<ScenarioCluster> CreateSourceAsync(MinioBucket minio)
    {
        KvClusterSpec spec = KubernetesYaml.Deserialize<V1KvCluster>(
            await File.ReadAllTextAsync(Path.Combine(ChartFiles.Cluster, "values-production.yaml"))).Spec;
        SnapshotDestination bucket = spec.Snapshots!.Destination;
        (bucket.S3!.Bucket, bucket.S3.Endpoint) = (MinioBucket.Name, minio.Endpoint);
        bucket.Encryption!.Recipients = [await RunAsync("age-keygen -y $HOME/identity")];
        spec.Resources!.Requests = new Dictionary<string, ResourceQuantity> { ["memory"] = "256Mi" }; // one machine
        await Site.Client.CreateAsync(
            new V1KvCluster { Metadata = new() { Name = "east", NamespaceProperty = Site.Space }, Spec = spec });
        await ApplyAsync("""
            apiVersion: kvoperator.io/v1
            kind: KvUser
            metadata: { name: east-plane }
            spec: { cluster: east, username: plane, permissions: [{ prefix: "", access: ReadWrite }] }
            """);
        return new ScenarioCluster(Site, "east");
    }

    /// <summary>Turns the deletion protection of all clusters off, so that they and their namespace can be deleted.
    /// </summary>
    private protected Task AllowDeletionAsync() => RunAsync("""
        for each in $(here get kvc -o name); do
          here patch $each --type merge -p '{"spec":{"deletionProtection":false}}'
        done
        """);

    /// <returns>The last line that the commands print.</returns>
    private protected async Task<string> RunAsync(params string[] commands) =>
        (await RunAllAsync(commands)).Trim().Split('\n')[^1];

    private protected Task<string> RunAllAsync(params string[] commands) => DocShell.RunAsync(
        commands.Select(command => (command, command)),
        $$"""
        here() { kubectl --namespace $SPACE "$@"; }
        {{Functions}}
        """,
        new Dictionary<string, string>(new KubectlPlugin(Site.KubeconfigPath, Site.Space).Variables)
        {
            ["HOME"] = Folder.Path,
            ["SPACE"] = Site.Space,
        },
        Patience);
}
