using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Deletes everything except the bucket and the private key, and follows docs/backup/disaster.md.</summary>
[Collection(ClusterWideCollection.Name)]
[Kubernetes(KubernetesAttribute.Real)]
[OutsideGate("MinioTests restores from a bucket, and StoredByReleaseTests from an encrypted file.")]
public sealed class DisasterTests : IAsyncLifetime
{
    public const string Page = "docs/backup/disaster.md";

    /// <summary>Marks the page's commands for the production values, which ReleaseFolderTests runs.</summary>
    public const string WithChart = " demo kv-cluster-";

    private const string ReadAll = "kubectl exec -n prod demo-0 -- etcdctl get '' --prefix";

    private const string FillAndBackUp = """
        { echo; for i in $(seq 100); do echo "put key$i value$RANDOM"; done; echo; echo; } |
            kubectl exec -i -n prod demo-0 -- etcdctl txn
        kubectl get -n prod kvc/demo -o json |
            jq '{ apiVersion, kind: "KvSnapshot", metadata: { name: "last" },
                  spec: { cluster: "demo", destination: .spec.snapshots.destination } }' |
            kubectl apply -n prod -f -
        kubectl wait -n prod --for=condition=Ready kvs/last --timeout=3m
        """;

    private readonly TempDirectory _folder = new();
    private S3rver? _store;

    [RealFact]
    public async Task The_page_leads_from_nothing_to_every_key_of_the_last_backup()
    {
        _store = await S3rver.StartAsync(host: RealCluster.Gateway!);
        string[] page =
        [
            .. DocCommand.All.Where(each => each.Document == Page && !each.Text.Contains(WithChart, Ordinal))
                .Select(each => each.Text.Replace("REGISTRY", "localhost", Ordinal)
                    .Replace("VERSION", Releases.Current, Ordinal)),
        ];
        await RunAsync(
        [
            "age-keygen -o $IDENTITY_FILE",
            .. page.TakeWhile(command => !command.StartsWith("kubectl apply", Ordinal)),
            "kubectl delete -n prod secret demo-backup-identity", // Taking snapshots must not need it.
            WithoutRestore(page.Single(command => command.Contains("kind: KvCluster", Ordinal))),
            "kubectl wait -n prod --for=condition=BackupReady kvc/demo --timeout=3m",
            FillAndBackUp,
        ]);
        string keys = await RunAsync(ReadAll);
        string scheduled = Assert.Single(_store.Objects, path => !path.Contains("/last.", Ordinal));

        await RunAsync("kubectl delete namespace prod --timeout=3m");
        await RemoveOperatorAsync();
        string output = await RunAsync(page);

        Assert.Matches("prod/demo │ +[0-9a-f]+ │ .* verified │ +s3://backups/prod/demo/last.db.zst.age", output);
        Assert.Contains("kvcluster.kvoperator.io/demo condition met", output, Ordinal);
        Assert.Equal(2, output.Split('\n').Count(line => line == "key100")); // from the plugin, and from the pod
        Assert.Equal(200, keys.Trim().Split('\n').Length);
        Assert.Equal(keys, await RunAsync(ReadAll));
        Assert.True(File.Exists(scheduled));
        await RunAsync(
            "kubectl wait -n prod --for=condition=Ready kvs/last --timeout=1m",
            """kubectl patch -n prod kvc/demo --type merge -p '{"spec":{"snapshots":{"retention":{"keepLast":1}}}}'""",
            $"for i in $(seq 120); do [ -e '{scheduled}' ] || break; sleep 1; done");
        Assert.False(File.Exists(scheduled));
        Assert.Equal(2, _store.Objects.Count(path => path.Contains(".db.zst.age", Ordinal)));
    }

    public async ValueTask InitializeAsync()
    {
        if (RealCluster.IsPresent)
            await RemoveOperatorAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (TestContext.Current.TestState?.Result == TestResult.Failed)
            await RealCluster.ReportAsync("prod");
        if (RealCluster.IsPresent)
        {
            await RunAsync("kubectl delete namespace prod --ignore-not-found --timeout=3m");
            await RemoveOperatorAsync();
        }

        _store?.Dispose();
        _folder.Dispose();
    }

    private static string WithoutRestore(string manifest) =>
        (manifest[..manifest.IndexOf("  bootstrap:", Ordinal)] + manifest[manifest.IndexOf("  snapshots:", Ordinal)..])
        .Replace("replicas: 3", "replicas: 1", Ordinal).Replace("importExisting: true", "", Ordinal);

    private Task<string> RemoveOperatorAsync() => RunAsync(ReadmeTests.RemoveOperator, ReadmeTests.RemoveDefinitions);

    private Task<string> RunAsync(params string[] commands) => DocShell.RunAsync(
        commands.Select(command => (command, command)),
        prelude: "",
        new Dictionary<string, string>(new KubectlPlugin(RealCluster.Kubeconfig, "prod").Variables)
        {
            ["HOME"] = _folder.Path,
            ["S3_ENDPOINT"] = $"http://{_store?.Address}",
            ["AWS_ACCESS_KEY_ID"] = S3rver.Id,
            ["AWS_SECRET_ACCESS_KEY"] = S3rver.Secret,
            ["IDENTITY_FILE"] = _folder["identity.txt"],
        },
        TimeSpan.FromMinutes(6));
}
