using Kv.Operator.Tests.Sandbox;
using Kv.Operator.Tests.Scenarios;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Sandbox.Cluster;
using Kv.Sandbox.Kubelet;
using Kv.Testing;

namespace Kv.Operator.Tests.Charts;

/// <summary>Removes and reinstalls the operator without Helm, while a cluster and a backup exist whose policies both
/// say Delete.</summary>
[Kubernetes(KubernetesAttribute.Both)]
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
        metadata: { name: demo }
        spec:
          replicas: 1
          storage: { size: 1Gi, retention: { whenDeleted: Delete } }
          snapshots:
            schedule: "0 0 1 1 *"
            immediate: true
            destination: { persistentVolumeClaim: { claimName: backups } }
        """;

    private readonly TempDirectory _folder = new();
    private SandboxCluster _sandbox = null!;
    private Kubectl _kubectl = null!;

    [Fact]
    public async Task Backups_and_volumes_outlive_the_operator_and_its_CRDs()
    {
        await InstallAsync();
        await _kubectl.RunWithAsync(Demo, "apply", "-f", "-");
        await RunAsync("wait --for=condition=Ready kvc/demo --timeout=55s");
        await RunAsync("wait --for=condition=BackupReady kvc/demo --timeout=55s");
        Assert.Matches("MESSAGE\n.* is stored and verified", await RunAsync("get kvs"));
        const string Objects = "get kvc,kvs,pods,pvc -o jsonpath={..metadata.uid}{..metadata.deletionTimestamp}";
        string before = await RunAsync(Objects);

        await _kubectl.RunAsync("delete", "--ignore-not-found", "-f", PathOf("uninstall.yaml"));
        await RunAsync("wait --for=delete pods --all -n kv-operator --timeout=55s");
        Assert.Equal(before, await RunAsync(Objects));

        await _kubectl.RunAsync("delete", "--ignore-not-found", "--wait=false", "-f", PathOf("install.yaml"));
        await RunAsync("wait --for=delete namespace/kv-operator --timeout=55s");
        await InstallAsync();
        await RunAsync("wait --for=delete crd/kvclusters.kvoperator.io crd/kvsnapshots.kvoperator.io --timeout=55s");

        var files = new EnumerationOptions
        {
            RecurseSubdirectories = true,
            AttributesToSkip = FileAttributes.ReparsePoint,
        };
        Assert.NotEmpty(Directory.GetFiles(_folder["sandbox"], "demo-*.db", files));
        Assert.Empty(await RunAsync("get pvc/data-demo-0 -o jsonpath={.metadata.deletionTimestamp}"));
    }

    public async ValueTask InitializeAsync()
    {
        _sandbox = await SandboxCluster.StartAsync(
            new SandboxOptions
            {
                Directory = _folder["sandbox"],
                KubernetesPrograms = Kv.Sandbox.ControlPlane.KubernetesPrograms.Folder,
                Images = new ImageTable().Add("kvoperator/kv-node", StoreNode.Program)
                    .Add("kvoperator/kv-operator", OperatorRun.Program),
                BackoffFirst = TimeSpan.FromMilliseconds(200),
            },
            TestContext.Current.CancellationToken);
        _kubectl = new Kubectl(_sandbox.KubeconfigPath, _folder["cache"]);
    }

    public async ValueTask DisposeAsync()
    {
        await _sandbox.DisposeAsync();
        _folder.Dispose();
    }

    private static string PathOf(string manifest) => Path.Combine(ChartFiles.Folder, manifest);

    private Task<string> RunAsync(string command) => _kubectl.RunAsync(command.Split(' '));

    // Pods of the sandbox share one network, so each listens on its own address.
    private async Task InstallAsync()
    {
        string manifest = (await File.ReadAllTextAsync(PathOf("install.yaml")))
            .Replace("=0.0.0.0:", "=$(POD_IP):", StringComparison.Ordinal)
            .Replace("=0.0.0.0", "=$$(POD_IP)", StringComparison.Ordinal);
        await _kubectl.RunWithAsync(manifest, "apply", "--server-side", "-f", "-");
        await RunAsync("wait --for=condition=Available deployment/kv-operator -n kv-operator --timeout=55s");
    }
}
