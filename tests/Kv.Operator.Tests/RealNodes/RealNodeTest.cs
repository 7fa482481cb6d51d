using System.Diagnostics;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Scenarios;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Gives each test its own namespace and operator, because these tests change the namespace's rules.</summary>
[Kubernetes(KubernetesAttribute.Real)]
public abstract class RealNodeTest : IAsyncLifetime
{
    private protected ScenarioFixture Site { get; } = new();

    public ValueTask InitializeAsync() => Site.InitializeAsync();

    public async ValueTask DisposeAsync()
    {
        await Site.ReportIfFailedAsync();
        await Site.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    private protected Task<string> KubectlAsync(params string[] arguments) =>
        Site.Kubectl.RunAsync(["--namespace", Site.Space, .. arguments]);

    private protected Task ApplyAsync(string manifest) =>
        Site.Kubectl.RunWithAsync(manifest, "--namespace", Site.Space, "apply", "--server-side", "-f", "-");

    private protected Task<ScenarioCluster> CreateAsync(int replicas, Action<KvClusterSpec>? change = null) =>
        ScenarioCluster.CreateAsync(Site, "store", spec =>
        {
            spec.Replicas = replicas;
            change?.Invoke(spec);
        });

    private protected static V1ResourceRequirements MemoryLimit(string amount) =>
        new() { Limits = new Dictionary<string, ResourceQuantity> { ["memory"] = amount } };

    /// <returns>The name of the KvSnapshot.</returns>
    private protected async Task<string> StartSnapshotAsync(ScenarioCluster cluster)
    {
        string name = await Site.NewClaimAsync("backup");
        await Site.Client.CreateAsync(new V1KvSnapshot
        {
            Metadata = new V1ObjectMeta { Name = name, NamespaceProperty = Site.Space },
            Spec = new KvSnapshotSpec
            {
                Cluster = cluster.Name,
                Destination = { PersistentVolumeClaim = new ClaimDestination { ClaimName = name } },
            },
        });
        return name;
    }

    /// <summary>Fails the test if the snapshot has failed.</summary>
    private protected async Task<bool> IsDoneAsync(string snapshot)
    {
        V1KvSnapshot current = (await Site.Client.GetAsync<V1KvSnapshot>(snapshot, Site.Space))!;
        bool isDone = SnapshotReport.IsGood(current);
        Assert.True(isDone || !SnapshotReport.IsOver(current), KubernetesJson.Serialize(current.Status));
        return isDone;
    }

    /// <summary>Whether the operator has begun to replace a member, which deletes its volume.</summary>
    private protected static async Task<bool> IsReplacedAsync(ScenarioCluster cluster, string member) =>
        (await cluster.GetAsync()).Status.Members!.All(line => line.Name != member || line.Phase == "Replacing");

    private protected async Task UntilAsync(string what, Func<Task<bool>> isSo)
    {
        if (!await HappensWithinAsync(ScenarioCluster.WaitTimeout, isSo))
            Assert.Fail($"Timed out waiting for {what}.\n{Site.Log}");
    }

    private protected static async Task<bool> HappensWithinAsync(TimeSpan limit, Func<Task<bool>> isSo)
    {
        long start = Stopwatch.GetTimestamp();
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (!await isSo())
        {
            if (Stopwatch.GetElapsedTime(start) > limit)
                return false;
            await timer.WaitForNextTickAsync();
        }

        return true;
    }
}
