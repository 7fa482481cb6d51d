using Etcdserverpb;
using Google.Protobuf;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Takes one cluster through an installation with Helm, an upgrade, the loss of a node and a restore from its
/// archive. Clients write during each change.</summary>
[Collection(ClusterWideCollection.Name)]
[Kubernetes(KubernetesAttribute.Real)]
public sealed class WholeLifeTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int WritesPerStep = 50;

    /// <summary>The key whose deletion docs/backup/restore.md undoes.</summary>
    private static readonly ByteString Deleted = ByteString.CopyFromUtf8("/config/main");

    private static readonly TimeSpan StepMax = TimeSpan.FromMinutes(6);

    private readonly ScenarioFixture _site = new() { HasOperator = false };
    private readonly TempDirectory _folder = new();

    [RealFact]
    public async Task A_cluster_is_installed_rolled_broken_and_restored_under_a_writer()
    {
        await RunAsync(
            ReadmeTests.Documented("helm install kv-operator ").Replace("{default}", $"{{{_site.Space}}}", Ordinal));
        await using ReservedNode node = await ReservedNode.AddAsync();
        await using ScenarioCluster cluster = await CreateAsync(node);

        await using (ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed: 1))
        {
            await RollAsync(cluster);
            await load.MoreAsync(WritesPerStep, StepMax);
            await BreakAsync(cluster, node);
            await load.MoreAsync(WritesPerStep, StepMax);
            output.WriteLine(await load.MustHoldAsync());
        }

        await RestoreAsync(cluster);
    }

    public async ValueTask InitializeAsync()
    {
        await RunAsync(ReadmeTests.RemoveOperator, ReadmeTests.RemoveDefinitions);
        await _site.InitializeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (TestContext.Current.TestState?.Result == TestResult.Failed)
            await RealCluster.ReportAsync("kv-operator");
        await RunAsync(ReadmeTests.RemoveOperator);
        await _site.DisposeAsync();
        await RunAsync(ReadmeTests.RemoveDefinitions);
        _folder.Dispose();
    }

    private async Task<ScenarioCluster> CreateAsync(ReservedNode node)
    {
        string claim = await _site.NewClaimAsync("backups");
        var destination = new SnapshotDestination { PersistentVolumeClaim = new() { ClaimName = claim } };
        ScenarioCluster cluster = await ScenarioCluster.CreateNamedAsync(_site, "demo", spec =>
        {
            node.HostOneMember(spec);
            spec.Replicas = 3;
            spec.Storage.StorageClassName = "node-local";
            spec.Repair = new() { NodeTimeoutSeconds = 5 };
            spec.Upgrade = new() { Destination = destination };
            spec.Archive = new() { Destination = destination, IntervalSeconds = 1, VerifyEvery = "never" };
        });
        await cluster.UntilReadyAsync(StepMax);
        await cluster.UntilAsync("archive its log", current => ScenarioCluster.IsTrue(current, "ArchiveReady"));
        return cluster;
    }

    private static async Task RollAsync(ScenarioCluster cluster)
    {
        await cluster.ChangeAsync($$"""{"version":"{{OtherBuilds.NextVersion}}"}""");
        await cluster.UntilPodsAsync(
            "run the new version",
            pods => pods.Count(pod => pod.Spec.Containers[0].Image!.EndsWith(OtherBuilds.NextVersion, Ordinal)) == 3,
            StepMax);
        await cluster.UntilReadyAsync();
    }

    private static async Task BreakAsync(ScenarioCluster cluster, ReservedNode node)
    {
        string lost = node.PodOf(cluster).Name();
        await node.ChangeAsync("off");
        await cluster.UntilAsync(
            $"replace {lost}",
            current => current.Status.Members!.All(line => line.Name != lost) && ScenarioCluster.IsReady(current),
            StepMax);
        await node.ChangeAsync("on");
        await cluster.UntilPodsAsync($"lose {lost}", pods => pods.All(pod => pod.Name() != lost));
    }

    /// <summary>Afterwards, the store must have exactly the keys from before the deletion, and those that the restored
    /// cluster has acknowledged.</summary>
    private async Task RestoreAsync(ScenarioCluster cluster)
    {
        await PutAsync(cluster, Deleted);
        RangeResponse before = await ReadAllAsync(cluster);
        await cluster.AskAsync(call => new KV.KVClient(call).DeleteRangeAsync(new() { Key = Deleted }), StepMax);

        Task restore = RunAsync(
        [
            $$"""kubectl() { command kubectl --namespace {{_site.Space}} "$@"; }""",
            .. DocCommand.On("docs/backup/restore.md"),
            "kubectl wait --for=condition=Ready kvc/demo --timeout=5m",
        ]);
        List<(ByteString Key, ResponseHeader Header)> writes = [];
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        for (int left = WritesPerStep; left > 0; left -= restore.IsCompleted ? 1 : 0)
        {
            var key = ByteString.CopyFromUtf8($"writer/{writes.Count:d6}");
            writes.Add((key, await PutAsync(cluster, key)));
            await pace.WaitForNextTickAsync();
        }

        await restore;
        await cluster.UntilReadyAsync();
        RangeResponse after = await ReadAllAsync(cluster);
        Assert.NotEqual(before.Header.ClusterId, after.Header.ClusterId);
        Assert.Equal(before.Kvs, after.Kvs.Take(before.Kvs.Count));
        Assert.Equal(
            writes.Where(write => write.Header.ClusterId == after.Header.ClusterId).Select(write => write.Key),
            after.Kvs.Skip(before.Kvs.Count).Select(each => each.Key));
        Assert.Equal(writes.OrderBy(write => write.Header.Revision), writes);
    }

    // A call to a pod that has been deleted gets no response. After its deadline, another member is asked.
    private static async Task<ResponseHeader> PutAsync(ScenarioCluster cluster, ByteString key) =>
        (await cluster.AskAsync(
            call => new KV.KVClient(call).PutAsync(new() { Key = key }, deadline: DateTime.UtcNow.AddSeconds(5)),
            StepMax)).Header;

    private static Task<RangeResponse> ReadAllAsync(ScenarioCluster cluster) => cluster.AskAsync(
        call => new KV.KVClient(call).RangeAsync(
            new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) }),
        StepMax);

    private Task<string> RunAsync(params string[] commands) => DocShell.RunAsync(
        commands.Select(command => (command, command)),
        prelude: "",
        new Dictionary<string, string> { ["HOME"] = _folder.Path, ["KUBECONFIG"] = RealCluster.Kubeconfig },
        StepMax);
}
