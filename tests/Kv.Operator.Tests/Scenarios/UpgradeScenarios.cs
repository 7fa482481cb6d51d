using System.Diagnostics;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Planning;
using Kv.Operator.Snapshots;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Changes the members' version under client load.</summary>
[Collection(ScenarioCollection.Name)]
[Kubernetes(KubernetesAttribute.Real)]
[TestCaseOrderer(typeof(SourceOrderer))]
public sealed class UpgradeScenarios(ScenarioFixture site, ITestOutputHelper output) : IAsyncDisposable
{
    private const string NoOtherBuilds = "This Kubernetes has no other images of the node.";

    private static readonly TimeSpan RollPauseMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan WritesWithin = TimeSpan.FromSeconds(10);

    [Theory]
    [Seeds(1)]
    public async Task An_upgrade_under_five_hundred_puts_a_second_loses_none_and_pauses_for_less_than_two_seconds(
        int seed)
    {
        Assert.SkipWhen(ScenarioFixture.IsOutOfReach, NoOtherBuilds);
        ScenarioCluster cluster = await site.SharedClusterAsync();
        string before = VersionSteps.NameOf((await cluster.GetAsync()).Status.Image!);
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed, putsPerSecond: 500);
        long start = Stopwatch.GetTimestamp();

        string claim = await site.NewClaimAsync("backups");
        string destination = $$"""{"persistentVolumeClaim":{"claimName":"{{claim}}"} }""";
        await cluster.ChangeAsync(
            $$"""{"version":"{{OtherBuilds.NextVersion}}","upgrade":{"destination":{{destination}} } }""");
        V1KvCluster halfway = await cluster.UntilAsync(
            "say that it is on its way", current => current.Status.Upgrade?.To == OtherBuilds.NextVersion);
        V1KvCluster ready = await cluster.UntilReadyAsync();
        await load.MustAgreeNowAsync();
        TimeSpan pause = load.LongestPauseSince(start);
        await MustHaveComeFirstAsync(cluster);
        output.WriteLine(
            $"{load.RateSince(start):f0} writes a second for {Stopwatch.GetElapsedTime(start).TotalSeconds:f1} s, "
            + $"longest pause {pause.TotalMilliseconds:f0} ms");

        Assert.Equal(before, halfway.Status.Upgrade!.From);
        Assert.Null(ready.Status.Upgrade);
        Assert.All(ready.Status.Members!, line => Assert.Equal(OtherBuilds.NextVersion, line.Version));
        output.WriteLine(await load.MustHoldAsync());
        Assert.True(pause < RollPauseMax, $"Writes paused for {pause}.");
    }

    [Theory]
    [Seeds(1)]
    public async Task A_crashing_version_stops_the_upgrade_at_one_member_until_reverted(int seed)
    {
        Assert.SkipWhen(ScenarioFixture.IsOutOfReach, NoOtherBuilds);
        ScenarioCluster cluster = await site.SharedClusterAsync();
        string version = VersionSteps.NameOf((await cluster.GetAsync()).Status.Image!);
        HashSet<string> before = [.. cluster.Pods.Select(pod => pod.Uid())];
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed);

        await cluster.ChangeAsync(Version(OtherBuilds.BrokenVersion));
        V1KvCluster stalled = await cluster.UntilAsync(
            "say that the roll has stalled", current => IsDegraded(current, "RolloutStalled"));
        Assert.True(ScenarioCluster.IsTrue(stalled, "Available"));
        Assert.Equal(2, cluster.Serving().Count);
        Assert.Equal(2, cluster.Pods.Count(pod => before.Contains(pod.Uid())));
        await load.MoreAsync(50, WritesWithin);

        await cluster.ChangeAsync(Version(version));
        await cluster.UntilReadyAsync();

        Assert.Equal(2, cluster.Pods.Count(pod => before.Contains(pod.Uid())));
        output.WriteLine(await load.MustHoldAsync());
    }

    [Fact]
    public async Task An_unsupported_version_change_is_rejected_without_restarts()
    {
        ScenarioCluster cluster = await site.SharedClusterAsync();
        HashSet<string> before = [.. cluster.Pods.Select(pod => pod.Uid())];

        await cluster.ChangeAsync(Version("3.9.0"));
        V1KvCluster refused = await cluster.UntilAsync(
            "refuse it", current => IsDegraded(current, "UnsupportedVersion"));
        Assert.True(ScenarioCluster.IsTrue(refused, "Available"));
        await cluster.ChangeAsync("""{"version":null}""");
        await cluster.UntilReadyAsync();

        Assert.All(cluster.Pods, pod => Assert.Contains(pod.Uid(), before));
    }

    public ValueTask DisposeAsync() => site.ReportIfFailedAsync();

    /// <summary>Asserts that the snapshot finished before any current pod was created.</summary>
    private async Task MustHaveComeFirstAsync(ScenarioCluster cluster)
    {
        V1KvSnapshot? taken = await site.Client.GetAsync<V1KvSnapshot>(
            $"{cluster.Name}-before-{OtherBuilds.NextVersion}", site.Space);
        Assert.NotNull(taken);
        Assert.True(SnapshotReport.IsGood(taken), KubernetesJson.Serialize(taken.Status));
        Assert.All(cluster.Pods, pod => Assert.True(
            pod.CreationTimestamp() >= taken.Status.CompletedAt,
            $"{pod.Name()} is of {pod.CreationTimestamp():O}, the snapshot of {taken.Status.CompletedAt:O}."));
    }

    private static string Version(string version) => $$"""{"version":"{{version}}"}""";

    private static bool IsDegraded(V1KvCluster cluster, string reason) =>
        cluster.Status.Conditions?.Any(each => each.Type == "Degraded" && each.Status == "True" &&
            each.Reason == reason) == true;
}
