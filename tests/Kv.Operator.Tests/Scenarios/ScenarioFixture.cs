using System.Collections.Concurrent;
using System.Security.Cryptography;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Json;
using Kv.Kubernetes.Metrics;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Sandbox.Client;
using Kv.Sandbox.Cluster;
using Kv.Sandbox.Kubelet;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>The environment for scenarios: a namespace with an operator process that has its production RBAC rules.
/// Kubernetes is a sandbox, with the upstream control plane if <c>KV_KUBERNETES</c> is set. With
/// <c>KV_SCENARIOS_CLUSTER=1</c>, the cluster in <c>KUBECONFIG</c> is used instead.</summary>
public sealed class ScenarioFixture : IAsyncLifetime
{
    private const string Account = "kv-operator";

    // A changed Secret reaches pods within 1 s in the sandbox and within 5 s on the real cluster.
    private static readonly string SettlingSeconds = IsForeign ? "20" : "6";

    // Fixtures that start together on one Kubernetes would race to create the same objects.
    private static readonly SemaphoreSlim Installing = new(1);

    private readonly TempDirectory _folder = new();
    private readonly RuntimeMetrics _metrics = new();
    private readonly ConcurrentQueue<string> _log = new();
    private SandboxCluster? _sandbox;
    private KubernetesApiClient? _client;
    private OperatorRun? _operator;
    private ScenarioCluster? _trio;
    private int _clusters;

    /// <summary>Whether this Kubernetes was started outside the tests, unlike a sandbox.</summary>
    public static bool IsForeign => Environment.GetEnvironmentVariable("KV_SCENARIOS_CLUSTER") == "1";

    /// <summary>Whether tests have no access to the processes, volumes and images of this Kubernetes.</summary>
    public static bool IsOutOfReach => IsForeign && !RealCluster.IsPresent;

    internal IKubernetesClient Client => _client!;

    internal RuntimeMetrics Metrics => _metrics;

    internal OperatorRun Operator => _operator!;

    internal Kubectl Kubectl { get; private set; } = null!;

    internal string KubeconfigPath => _sandbox?.KubeconfigPath ?? Foreign();

    internal string Space { get; init; } = $"kv-scenarios-{RandomNumberGenerator.GetHexString(6, lowercase: true)}";

    /// <summary>False if the test installs an operator itself.</summary>
    internal bool HasOperator { get; init; } = true;

    /// <summary>Whether the installed operator is that of an earlier release.</summary>
    internal bool RunsEarlierOperator { get; private set; }

    /// <summary>The images of a sandbox. A test may add one before a pod uses it.</summary>
    internal ImageTable Images { get; } = new();

    /// <summary>Operator and sandbox logs, for failure messages.</summary>
    internal string Log => $"operator:\n{_operator?.Output}\nsandbox:\n{string.Join('\n', _log.TakeLast(40))}";

    /// <summary>Returns a healthy three-member cluster, reused from the previous test if possible. The caller must
    /// leave it healthy.</summary>
    internal async Task<ScenarioCluster> SharedClusterAsync()
    {
        Operator.Start();
        if (_trio is not null && !ScenarioCluster.IsReady(await _trio.GetAsync()))
        {
            await _trio.DisposeAsync();
            _trio = null;
        }

        _trio ??= await ScenarioCluster.CreateAsync(this, "trio", spec => spec.Replicas = 3);
        await _trio.UntilReadyAsync();
        return _trio;
    }

    /// <summary>Keeps a three-member cluster for reuse by later tests.</summary>
    internal async Task ShareClusterAsync(ScenarioCluster cluster)
    {
        if (_trio is not null)
            await _trio.DisposeAsync();
        _trio = cluster;
    }

    /// <summary>A name that no other cluster here has.</summary>
    internal string NextName(string word) => $"{word}-{Interlocked.Increment(ref _clusters)}";

    /// <summary>Creates a uniquely named claim, for example for snapshots.</summary>
    internal async Task<string> NewClaimAsync(string word)
    {
        string name = NextName(word);
        await Client.CreateAsync(new V1PersistentVolumeClaim
        {
            Metadata = new V1ObjectMeta { Name = name, NamespaceProperty = Space },
            Spec = new V1PersistentVolumeClaimSpec
            {
                AccessModes = ["ReadWriteOnce"],
                Resources = new V1VolumeResourceRequirements
                {
                    Requests = new Dictionary<string, ResourceQuantity> { ["storage"] = "1Gi" },
                },
            },
        });
        return name;
    }

    /// <summary>The folder that holds the files of a claim.</summary>
    internal async Task<string> VolumeOfAsync(string claimName)
    {
        var claim = await Client.GetAsync<V1PersistentVolumeClaim>(claimName, Space);
        var volume = await Client.GetAsync<V1PersistentVolume>(claim!.Spec.VolumeName!);
        return volume!.Spec.Local?.Path ?? volume.Spec.HostPath!.Path!;
    }

    internal async Task UntilAsync(string what, Func<Task<bool>> isSo)
    {
        long start = TimeProvider.System.GetTimestamp();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
        while (!await isSo())
        {
            if (TimeProvider.System.GetElapsedTime(start) > ScenarioCluster.WaitTimeout)
                Assert.Fail($"Timed out waiting for {what}.\n{Log}");
            await timer.WaitForNextTickAsync();
        }
    }

    /// <summary>Waits until a snapshot is done or has failed.</summary>
    internal async Task<V1KvSnapshot> UntilOverAsync(string name)
    {
        long start = TimeProvider.System.GetTimestamp();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (true)
        {
            V1KvSnapshot? snapshot = await Client.GetAsync<V1KvSnapshot>(name, Space);
            if (snapshot is not null && SnapshotReport.IsOver(snapshot))
                return snapshot;
            Assert.True(
                TimeProvider.System.GetElapsedTime(start) < ScenarioCluster.WaitTimeout,
                $"{name} is not over: {KubernetesJson.Serialize(snapshot?.Status)}\n{Log}");
            await timer.WaitForNextTickAsync();
        }
    }

    /// <summary>Adds the state of the namespace to the output of the test that has just ended, if it failed.</summary>
    internal async ValueTask ReportIfFailedAsync()
    {
        if (TestContext.Current.TestState?.Result == TestResult.Failed)
            await RealCluster.ReportAsync(Space);
    }

    /// <summary>Replaces the operator, its CRDs and its rights with those of a release, as Helm does. Other tests
    /// must not share this Kubernetes.</summary>
    /// <param name="definitions">The release whose CRDs a rollback keeps.</param>
    internal async Task InstallAsync(ReleaseBuild release, ReleaseBuild? definitions = null)
    {
        await Operator.KillAsync();
        await ApplyDefinitionsAsync(definitions ?? release);
        await ApplyRightsAsync(release);
        Operator.Start(release.Operator);
        RunsEarlierOperator = release != ReleaseBuild.Current;
    }

    public async ValueTask InitializeAsync()
    {
        string kubeconfig = IsForeign ? Foreign() : await StartSandboxAsync();
        _client =
            new KubernetesApiClient(KubernetesClientConfiguration.BuildConfigFromConfigFile(kubeconfig), _metrics);
        Kubectl = new Kubectl(kubeconfig, _folder["cache"]);
        await _client.CreateAsync(new V1Namespace { Metadata = new V1ObjectMeta { Name = Space } });
        if (!HasOperator)
            return;
        string account = await InstallAsync(kubeconfig);
        string repository = Environment.GetEnvironmentVariable("KV_SCENARIOS_IMAGE") ?? "kv-node";
        _operator = new OperatorRun(
            account,
            Space,
            "--image-repository", repository,
            "--trust-settling", SettlingSeconds);
        _operator.Start();
    }

    public async ValueTask DisposeAsync()
    {
        if (_trio is not null)
            await _trio.DisposeAsync();
        _operator?.Dispose();
        if (IsForeign && _client is not null)
            await DeleteNamespaceAsync();
        _client?.Dispose();
        _metrics.Dispose();
        if (_sandbox is not null)
            await _sandbox.DisposeAsync();
        _folder.Dispose();
    }

    private static string Foreign() => Environment.GetEnvironmentVariable("KUBECONFIG")
        ?? throw new InvalidOperationException("KV_SCENARIOS_CLUSTER=1 wants a KUBECONFIG.");

    private async Task<string> StartSandboxAsync()
    {
        _sandbox = await SandboxCluster.StartAsync(
            new SandboxOptions
            {
                Directory = _folder["sandbox"],
                Images = OtherBuilds.AddTo(Images, _folder["builds"])
                    .Add("kv-node", StoreNode.Program).Add(RealEtcd.Image, RealEtcd.Program)
                    .Add(RealEtcd.OldImage, RealEtcd.ProgramOf(RealEtcd.OldVersion)),
                BackoffFirst = TimeSpan.FromMilliseconds(200),
                UpstreamControlPlane = Kv.Sandbox.ControlPlane.UpstreamControlPlane.Folder,
                Log = _log.Enqueue,
            },
            TestContext.Current.CancellationToken);
        return _sandbox.KubeconfigPath;
    }

    /// <returns>The kubeconfig for the operator.</returns>
    private async Task<string> InstallAsync(string kubeconfig)
    {
        await Installing.WaitAsync();
        try
        {
            await ApplyDefinitionsAsync(ReleaseBuild.Current);
            return IsOutOfReach ? kubeconfig : await WriteAccountAsync();
        }
        finally
        {
            Installing.Release();
        }
    }

    private async Task ApplyDefinitionsAsync(ReleaseBuild release)
    {
        await Kubectl.RunAsync("apply", "--server-side", "-f", release.Definitions);
        if (IsForeign)
            await Kubectl.RunAsync("wait", "--for=condition=Established", "-f", release.Definitions);
    }

    private Task<string> ApplyRightsAsync(ReleaseBuild release)
    {
        IEnumerable<string> rights = OperatorManifest.Read(release.Rules).Split("\n---\n")
            .Where(each => !each.Contains("kind: Pod", StringComparison.Ordinal));
        return Kubectl.RunWithAsync(string.Join("\n---\n", rights), "apply", "--server-side", "-f", "-");
    }

    /// <summary>The operator has ended, so its finalizers would keep the namespace forever.</summary>
    private async Task DeleteNamespaceAsync()
    {
        await RealCluster.RemoveFinalizersAsync(Kubectl, Space);
        await Client.DeleteAsync<V1Namespace>(Space);
    }

    /// <summary>Sets up an account with exactly the operator's RBAC rules.</summary>
    private async Task<string> WriteAccountAsync()
    {
        await ApplyRightsAsync(ReleaseBuild.Current);
        string token = await Kubectl.RunAsync("create", "token", Account, "--namespace", Account);
        string path = _folder["operator-kubeconfig"];
        Uri url = _sandbox?.Url ?? RealCluster.Url;
        string authority = _sandbox?.AuthorityPem ?? RealCluster.AuthorityPem;
        Kubeconfig.Write(path, url, authority, token.Trim(), Space);
        return path;
    }
}
