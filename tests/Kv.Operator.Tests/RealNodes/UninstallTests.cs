using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Sandbox.Cluster;
using Kv.Sandbox.Kubelet;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Removes and reinstalls the operator without Helm, while a cluster and a backup exist whose policies both
/// say Delete.</summary>
[Collection(ClusterWideCollection.Name)]
[Kubernetes(KubernetesAttribute.Real)]
public sealed class UninstallTests : IAsyncLifetime
{
    private const string Demo = """
        apiVersion: v1
        kind: PersistentVolumeClaim
        metadata: { name: backups }
        spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
        ---
        apiVersion: kvoperator.io/v1
        kind: KvCluster
        metadata: { name: demo, finalizers: [kvoperator.io/cluster] } # as an earlier operator left it
        spec:
          replicas: 1
          storage: { size: 1Gi, retention: { whenDeleted: Delete } }
          snapshots:
            schedule: "0 0 1 1 *"
            immediate: true
            destination: { persistentVolumeClaim: { claimName: backups } }
        """;

    private readonly TempDirectory _folder = new();
    private SandboxCluster? _sandbox;
    private Kubectl _kubectl = null!;

    [Fact]
    public async Task Backups_and_volumes_outlive_the_operator_and_its_CRDs()
    {
        await InstallAsync();
        string id = await ApplyDemoAsync();
        await RunAsync("wait --for=condition=BackupReady kvc/demo --timeout=55s");
        Assert.Matches("MESSAGE\n.* is stored and verified", await RunAsync("get kvs"));
        string volume = await RunAsync("get pvc/backups -o jsonpath={.spec.volumeName}");
        string backup = Path.Combine(
            await RunAsync($"get pv/{volume} -o jsonpath={{.spec.local.path}}{{.spec.hostPath.path}}"),
            await RunAsync("get kvs -o jsonpath={..status.location}"));

        await DeleteAsync("install.yaml");
        await InstallAsync();
        Assert.Equal(id, await ApplyDemoAsync());
        await RunAsync("wait --for=condition=BackupReady kvc/demo --timeout=55s");

        const string Objects = "get kvc,kvs,pvc -o jsonpath={..metadata.uid}{..metadata.deletionTimestamp}";
        const string Member = "get pod/demo-0 -o jsonpath={.metadata.uid}{.metadata.deletionTimestamp}";
        string before = await RunAsync(Objects) + await RunAsync(Member);
        await DeleteAsync("uninstall.yaml");
        await RunAsync("wait --for=delete pods --all -n kv-operator --timeout=55s");
        Assert.Equal(before, await RunAsync(Objects) + await RunAsync(Member));

        await RunAsync(
            "delete crd kvclusters.kvoperator.io kvsnapshots.kvoperator.io kvusers.kvoperator.io " +
            "kvrestores.kvoperator.io --timeout=55s");
        Assert.True(File.Exists(backup));
        Assert.Empty(await RunAsync("get pvc/data-demo-0 -o jsonpath={.metadata.deletionTimestamp}"));
    }

    public async ValueTask InitializeAsync()
    {
        if (RealCluster.IsPresent)
        {
            _kubectl = new Kubectl(RealCluster.Kubeconfig, _folder["cache"]);

            // An earlier test may have installed the chart, whose policies outlive it and still belong to Helm.
            await DeletePoliciesAsync();
            return;
        }

        _sandbox = await SandboxCluster.StartAsync(
            new SandboxOptions
            {
                Directory = _folder["sandbox"],
                UpstreamControlPlane = Kv.Sandbox.ControlPlane.UpstreamControlPlane.Folder,
                Images = new ImageTable().Add("kvoperator/kv-node", StoreNode.Program)
                    .Add("kvoperator/kv-operator", OperatorRun.Program),
                BackoffFirst = TimeSpan.FromMilliseconds(200),
            },
            TestContext.Current.CancellationToken);
        _kubectl = new Kubectl(_sandbox.KubeconfigPath, _folder["cache"]);
    }

    public async ValueTask DisposeAsync()
    {
        if (_sandbox is not null)
        {
            await _sandbox.DisposeAsync();
        }
        else
        {
            await RealCluster.ReportAsync("default");
            await DeleteAsync("uninstall.yaml");
            await RunAsync("delete jobs,pods,pvc --all");
            await DeletePoliciesAsync();
            await RunAsync("wait --for=delete pods --all -n kv-operator --timeout=55s");
        }

        _folder.Dispose();
    }

    private static string PathOf(string manifest) => Path.Combine(ChartFiles.Folder, manifest);

    private Task<string> RunAsync(string command) => _kubectl.RunAsync(command.Split(' '));

    private Task<string> DeletePoliciesAsync() => RunAsync(
        "delete validatingadmissionpolicybinding,validatingadmissionpolicy -l app.kubernetes.io/name=kv-operator");

    private Task<string> DeleteAsync(string manifest) =>
        _kubectl.RunAsync("delete", "--ignore-not-found", "--timeout=55s", "-f", PathOf(manifest));

    /// <returns>The cluster ID.</returns>
    private async Task<string> ApplyDemoAsync()
    {
        await _kubectl.RunWithAsync(Demo, "apply", "-f", "-");
        await RunAsync("wait --for=jsonpath={.status.clusterId} kvc/demo --timeout=55s");
        await RunAsync("wait --for=condition=Ready kvc/demo --timeout=55s");
        return await RunAsync("get kvc/demo -o jsonpath={.status.clusterId}");
    }

    // Pods of the sandbox share one network, so each listens on its own address.
    private async Task InstallAsync()
    {
        string manifest = await File.ReadAllTextAsync(PathOf("install.yaml"));
        manifest = RealCluster.IsPresent
            ? manifest.Replace("kvoperator/kv-", "localhost/kvoperator/kv-", StringComparison.Ordinal)
            : manifest.Replace("=0.0.0.0:", "=$(POD_IP):", StringComparison.Ordinal)
                .Replace("=0.0.0.0", "=$$(POD_IP)", StringComparison.Ordinal);
        await _kubectl.RunWithAsync(manifest, "apply", "--server-side", "-f", "-");
        await RunAsync("wait --for=condition=Available deployment/kv-operator -n kv-operator --timeout=55s");
    }
}
