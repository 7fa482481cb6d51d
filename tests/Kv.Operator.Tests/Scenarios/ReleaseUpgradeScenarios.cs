using System.Diagnostics;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Planning;
using Kv.Operator.Snapshots;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Upgrades the operator and then the members of a cluster under load, and rolls both back. By default this
/// build stands in for the earlier release; tests/README.md says how to use a real one.</summary>
[Kubernetes(KubernetesAttribute.Real)]
public sealed class ReleaseUpgradeScenarios(ScenarioFixture site, ITestOutputHelper output)
    : IClassFixture<ScenarioFixture>, IAsyncDisposable
{
    private const int WritesPerStep = 100;

    private static readonly string? EarlierOperator = Environment.GetEnvironmentVariable("KV_EARLIER_OPERATOR");

    [Theory]
    [Seeds(1)]
    public async Task An_upgrade_to_this_release_and_its_rollback_lose_no_write(int seed)
    {
        Assert.SkipWhen(ScenarioFixture.IsOutOfReach, "This Kubernetes has no other images of the node.");
        string? earlierRelease = OtherBuilds.HasEarlierNode ? null : Releases.Current;
        await RestartOperatorAsync(EarlierOperator);
        await using ScenarioCluster cluster =
            await ScenarioCluster.CreateAsync(site, "release", spec => spec.Version = OtherBuilds.EarlierVersion);
        string claim = await site.NewClaimAsync("backups");
        await cluster.ChangeAsync(
            $$"""{"upgrade":{"destination":{"persistentVolumeClaim":{"claimName":"{{claim}}"} } } }""");
        await cluster.UntilReadyAsync();
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed, putsPerSecond: 200);
        long start = Stopwatch.GetTimestamp();

        await ReplaceOperatorAsync(cluster, load, program: null);
        Assert.Equal(earlierRelease, (await cluster.GetAsync()).Status.Release);
        await ChangeVersionAsync(cluster, load, Releases.Current, Releases.Current);
        await ChangeVersionAsync(cluster, load, OtherBuilds.EarlierVersion, earlierRelease);
        await ReplaceOperatorAsync(cluster, load, EarlierOperator);

        TimeSpan pause = load.LongestPauseSince(start);
        output.WriteLine($"longest pause {pause.TotalMilliseconds:f0} ms in {await load.MustHoldAsync()}");
    }

    public ValueTask DisposeAsync() => site.ReportIfFailedAsync();

    /// <summary>Changes the spec in a way that does not affect the pods, and waits until the cluster is ready with it.
    /// That proves that the running operator, and not the one before it, wrote the status.</summary>
    internal static async Task UntilReconciledAgainAsync(ScenarioCluster cluster)
    {
        long? generation = (await cluster.GetAsync()).Generation();
        await cluster.ChangeAsync($$"""{"upgrade":{"resources":{"requests":{"cpu":"{{generation + 10}}m"} } } }""");
        await cluster.UntilAsync(
            "be reconciled",
            current => current.Status.ObservedGeneration > generation && ScenarioCluster.IsReady(current));
    }

    private static string[] PodUidsOf(ScenarioCluster cluster) =>
        [.. cluster.Pods.Select(pod => pod.Uid()).Order(StringComparer.Ordinal)];

    private async Task RestartOperatorAsync(string? program)
    {
        await site.Operator.KillAsync();
        site.Operator.Start(program);
    }

    private async Task ReplaceOperatorAsync(ScenarioCluster cluster, ScenarioLoad load, string? program)
    {
        string[] before = PodUidsOf(cluster);

        await RestartOperatorAsync(program);
        await UntilReconciledAgainAsync(cluster);
        await load.MoreAsync(WritesPerStep, ScenarioCluster.WaitTimeout);

        Assert.Equal(before, PodUidsOf(cluster));
    }

    private async Task ChangeVersionAsync(ScenarioCluster cluster, ScenarioLoad load, string version, string? release)
    {
        await cluster.ChangeAsync($$"""{"version":"{{version}}"}""");
        await cluster.UntilAsync($"start the change to {version}", current => current.Status.Upgrade?.To == version);
        V1KvCluster ready = await cluster.UntilReadyAsync();
        await load.MoreAsync(WritesPerStep, ScenarioCluster.WaitTimeout);
        await load.MustAgreeNowAsync();

        V1KvSnapshot snapshot = await site.UntilOverAsync($"{cluster.Name}-before-{version}");
        Assert.True(SnapshotReport.IsGood(snapshot), snapshot.Status.Message);
        Assert.All(cluster.Pods, pod => Assert.Equal(version, VersionSteps.NameOf(pod.Spec.Containers![0].Image!)));
        Assert.All(cluster.Pods, pod => Assert.True(pod.CreationTimestamp() >= snapshot.Status.CompletedAt));
        Assert.All(ready.Status.Members!, line => Assert.Equal(release, line.Release));
        Assert.Null(ready.Status.Upgrade);
    }
}
