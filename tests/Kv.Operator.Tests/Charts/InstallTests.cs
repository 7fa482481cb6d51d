using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Sandbox;
using Kv.Operator.Tests.Scenarios;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Sandbox.Client;
using Kv.Sandbox.Cluster;
using Kv.Sandbox.Json;
using Kv.Sandbox.Kubelet;
using Kv.Testing;

namespace Kv.Operator.Tests.Charts;

/// <summary>Installs, upgrades, rolls back and uninstalls a release with the real helm. The operator runs in the
/// chart's pod with the chart's RBAC rules.</summary>
public sealed partial class InstallTests : IAsyncLifetime
{
    private const string Demo =
        """
        apiVersion: kvoperator.io/v1
        kind: KvCluster
        metadata: { name: demo }
        spec: { replicas: 3, storage: { size: 1Gi }, tls: { client: { enabled: false } } }
        """;

    /// <summary>Values that simulate a newer release: another default member version and other operator settings.
    /// </summary>
    private const string Newer = "members.defaultVersion=3.7.99,config.workers=4,podAnnotations.a=b";

    /// <summary>Cluster-scoped requests that the operator can do without if they are forbidden.</summary>
    private static readonly string[] OfTheWholeCluster =
    [
        "get /nodes", "get storage.k8s.io/storageclasses", "list storage.k8s.io/storageclasses",
        "get apiextensions.k8s.io/customresourcedefinitions", "get /persistentvolumes",
    ];

    // Pods of the sandbox share one network, so each listens on an address of its own.
    private static readonly string[] InSandbox =
        ["--set", "config.listenAddress=$(POD_IP),members.listenAddress=$(POD_IP)"];

    private readonly TempDirectory _folder = new();
    private readonly ConcurrentQueue<string> _log = new();
    private readonly ConcurrentDictionary<string, bool> _refused = new();
    private SandboxCluster _sandbox = null!;
    private Helm _helm = null!;
    private Kubectl _kubectl = null!;

    [Fact]
    [OutsideGate("ReadmeTests installs and uninstalls with Helm, and finds the volumes afterwards.")]
    public Task Clusters_and_their_data_outlive_all_that_is_done_to_the_release() => ChangeReleaseAsync("helm");

    [Fact]
    [OutsideGate("ReadmeTests installs and uninstalls with Helm 4.")]
    public Task Helm_3_leaves_clusters_and_their_data_alone_too() => ChangeReleaseAsync("helm3");

    private async Task ChangeReleaseAsync(string program)
    {
        using var helm = new Helm(_sandbox.KubeconfigPath, program);
        await helm.RunAsync(["install", "kvo", ChartFiles.Operator, .. AsRelease]);
        await helm.RunAsync("test", "kvo", "--namespace", "kv-operator", "--timeout", "60s");
        await _kubectl.RunWithAsync(Demo, "apply", "-f", "-");
        await UntilReadyAsync("default", "demo");
        string members = await MembersAsync("default");
        Assert.Equal(3, members.Split('\n').Length);
        await EtcdctlAsync("put", "hello", "world");

        string first = await LeavesAloneAsync(members);
        await helm.RunAsync(["upgrade", "kvo", ChartFiles.Operator, .. AsRelease, "--set", Newer]);
        string second = await LeavesAloneAsync(members);
        Assert.NotEqual(first, second);
        await helm.RunAsync(["rollback", "kvo", "1", "--namespace", "kv-operator", "--wait", "--timeout", "100s"]);
        Assert.NotEqual(second, await LeavesAloneAsync(members));
        Assert.Empty(_refused.Keys);

        await helm.RunAsync(
            ["upgrade", "kvo", ChartFiles.Operator, .. AsRelease, "--set", "config.leaderElection=false"]);
        await LeavesAloneAsync(members);

        // The operator's RBAC rules may be deleted before it exits, so releasing its Lease may be denied.
        await helm.RunAsync("uninstall", "kvo", "--namespace", "kv-operator", "--wait", "--timeout", "100s");
        await UntilGoneAsync(ObjectPath.Core("pods", "kv-operator"));
        _refused.Clear();
        Assert.Contains("demo", await _kubectl.RunAsync("get", "kvc", "-o", "name"), StringComparison.Ordinal);
        Assert.Equal(members, await MembersAsync("default"));
        Assert.Contains("world", await EtcdctlAsync("get", "hello"), StringComparison.Ordinal);

        // After a reinstall, the operator resumes managing the existing clusters.
        await helm.RunAsync(["install", "kvo", ChartFiles.Operator, .. AsRelease]);
        await _kubectl.RunAsync("scale", "kvc/demo", "--replicas=1");
        await _kubectl.RunAsync("wait", "--for=jsonpath={.status.replicas}=1", "kvc/demo", "--timeout=55s");
        Assert.Contains("world", await EtcdctlAsync("get", "hello"), StringComparison.Ordinal);
        Assert.Empty(_refused.Keys);
    }

    [Fact]
    [OutsideGate("ReadmeTests installs with watchNamespaces, and checks the limits of its rights.")]
    public async Task An_operator_with_watchNamespaces_needs_no_access_to_other_namespaces()
    {
        await _kubectl.RunAsync("create", "namespace", "team-a");
        await _helm.RunAsync(
            ["install", "kvo", ChartFiles.Operator, .. AsRelease,
                "--set", "watchNamespaces={team-a},rbac.clusterReads=false,rbac.aggregate=false"]);
        await _helm.RunAsync(
            "install", "store", ChartFiles.Cluster, "--namespace", "team-a",
            "--values", Path.Combine(ChartFiles.Cluster, "ci", "single-values.yaml"));

        await UntilReadyAsync("team-a", "store");

        Assert.Single((await MembersAsync("team-a")).Split('\n'));
        Assert.Empty(_refused.Keys.Except(OfTheWholeCluster));
        await _helm.RunAsync("uninstall", "store", "--namespace", "team-a", "--wait", "--timeout", "60s");
        await UntilGoneAsync(ObjectPath.Of("kvoperator.io/v1", "kvclusters", "team-a"));
        string claims = await _kubectl.RunAsync("get", "pvc", "-n", "team-a");
        Assert.Contains("data-store-0", claims, StringComparison.Ordinal);
    }

    public async ValueTask InitializeAsync()
    {
        _sandbox = await SandboxCluster.StartAsync(
            new SandboxOptions
            {
                Directory = _folder["sandbox"],
                Images = new ImageTable().Add("kvoperator/kv-node", StoreNode.Program)
                    .Add("kvoperator/kv-operator", OperatorRun.Program),
                BackoffFirst = TimeSpan.FromMilliseconds(200),
                Log = _log.Enqueue,
            },
            TestContext.Current.CancellationToken);
        _sandbox.Server.Parts.Access.OnDecision = (identity, question, isAllowed) =>
        {
            if (identity.Name.StartsWith("system:serviceaccount:kv-operator:", StringComparison.Ordinal) && !isAllowed)
                _refused[$"{question.Verb} {question.Group}/{question.Resource}"] = true;
        };
        _helm = new Helm(_sandbox.KubeconfigPath);
        _kubectl = new Kubectl(_sandbox.KubeconfigPath, _folder["cache"]);
    }

    public async ValueTask DisposeAsync()
    {
        _helm.Dispose();
        await _sandbox.DisposeAsync();
        _folder.Dispose();
    }

    private static string[] AsRelease =>
        ["--namespace", "kv-operator", "--create-namespace", "--wait", "--timeout", "100s", .. InSandbox];

    private Task<string> UntilReadyAsync(string space, string name) =>
        _kubectl.RunAsync("wait", "--for=condition=Ready", $"kvc/{name}", "-n", space, "--timeout=55s");

    private async Task UntilGoneAsync(string path)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while ((await _sandbox.Client.GetAsync(path, limit.Token)).Items("items").Any())
            await Pause.ForAsync(TimeSpan.FromMilliseconds(50), limit.Token);
    }

    /// <summary>The member pods' UIDs and restart counts, which change if any member is restarted.</summary>
    private async Task<string> MembersAsync(string space)
    {
        JsonObject list = await _sandbox.Client.GetAsync(ObjectPath.Core("pods", space));
        return string.Join('\n', list.Items("items")
            .Where(pod => pod.Text("metadata", "labels", "app.kubernetes.io/name") == "kv-node")
            .Select(pod => $"{pod.Text("metadata", "name")} {pod.Text("metadata", "uid")} "
                + pod.Items("status", "containerStatuses").Single().Number("restartCount")).Order());
    }

    /// <summary>Waits until the current operator has reconciled the cluster. Asserts that no member restart has
    /// happened or is pending, and that the status page shows the cluster.</summary>
    /// <returns>The identity of the operator pod.</returns>
    private async Task<string> LeavesAloneAsync(string members)
    {
        JsonObject pod = await OperatorAsync();
        using var http = new HttpClient { BaseAddress = new Uri($"http://{pod.Text("status", "podIP")}:8080") };
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while (!Passes().IsMatch(await http.GetStringAsync("/metrics", limit.Token)))
            await Pause.ForAsync(TimeSpan.FromMilliseconds(50), limit.Token);

        string updated = await _kubectl.RunAsync(
            "get", "kvc/demo", "-o", "jsonpath={.status.conditions[?(@.type==\"MembersUpdated\")].status}");
        Assert.Equal("True", updated.Trim());
        Assert.Equal(members, await MembersAsync("default"));
        string page = await http.GetStringAsync("/", limit.Token);
        Assert.Contains("""<span class="space">default/</span>demo</h2>""", page, StringComparison.Ordinal);
        Assert.Contains("This operator is the leader", page, StringComparison.Ordinal);
        return pod.Text("metadata", "uid")!;
    }

    [GeneratedRegex("""controller_runtime_reconcile_total\{controller="kvcluster",result="\w+"\} [1-9]""")]
    private static partial Regex Passes();

    /// <summary>Waits for a leader among the operator pods that are not terminating.</summary>
    private async Task<JsonObject> OperatorAsync()
    {
        using var http = new HttpClient();
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while (true)
        {
            JsonObject list = await _sandbox.Client.GetAsync(ObjectPath.Core("pods", "kv-operator"));
            foreach (JsonObject pod in list.Items("items").Where(each => SharedSandbox.IsReady(each)
                && each.Text("metadata", "deletionTimestamp") is null
                && each.Text("metadata", "labels", "pod-template-hash") is not null))
            {
                string page = await http.GetStringAsync($"http://{pod.Text("status", "podIP")}:8080/", limit.Token);
                if (page.Contains("This operator is the leader", StringComparison.Ordinal))
                    return pod;
            }

            await Pause.ForAsync(TimeSpan.FromMilliseconds(50), limit.Token);
        }
    }

    private async Task<string> EtcdctlAsync(params string[] words)
    {
        string addresses = await _kubectl.RunAsync(
            "get", "pods", "-l", "kvoperator.io/serving=true", "-o", "jsonpath={.items[0].status.podIP}");
        var start = new ProcessStartInfo("etcdctl", ["--endpoints", $"http://{addresses.Trim()}:2379", .. words]);
        start.Environment["ETCDCTL_API"] = "3";
        return await Tool.RunAsync(start, TimeSpan.FromSeconds(20));
    }
}
