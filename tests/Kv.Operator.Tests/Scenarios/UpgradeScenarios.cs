using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Changes of the members' version that cannot succeed. <see cref="RollScenarios"/> has one that does.
/// </summary>
[TestCaseOrderer(typeof(SourceOrderer))]
[OutsideGate("UpgradeTests simulates failed upgrades.")]
public sealed class UpgradeScenarios(ScenarioFixture site, ITestOutputHelper output)
    : IClassFixture<ScenarioFixture>, IAsyncDisposable
{
    private const string NoOtherBuilds = "This Kubernetes has no other images of the node.";

    private static readonly TimeSpan WritesWithin = TimeSpan.FromSeconds(30);

    [Theory]
    [Seeds(1)]
    public async Task A_crashing_or_missing_image_stops_the_upgrade_at_one_member_until_reverted(int seed)
    {
        const string Missing = "kv-node-that-is-not-there:3.7.2";
        Assert.SkipWhen(ScenarioFixture.IsOutOfReach, NoOtherBuilds);
        ScenarioCluster cluster = await site.SharedClusterAsync();
        string version = VersionSteps.NameOf((await cluster.GetAsync()).Status.Image!);
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed);

        string report = await StallAndRevertAsync(cluster, load, $$"""{"image":"{{Missing}}"}""", """{"image":null}""");
        await StallAndRevertAsync(cluster, load, Version(OtherBuilds.BrokenVersion), Version(version));

        Assert.Contains(Missing, report, StringComparison.Ordinal);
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

    /// <returns>The message with which the cluster reported the stall.</returns>
    private static async Task<string> StallAndRevertAsync(
        ScenarioCluster cluster, ScenarioLoad load, string change, string revert)
    {
        HashSet<string> before = [.. cluster.Pods.Select(pod => pod.Uid())];

        await cluster.ChangeAsync(change);
        V1KvCluster stalled = await cluster.UntilAsync(
            "go back", current => IsDegraded(current, "RolloutStalled") && cluster.Serving().Count == 3);
        Assert.True(ScenarioCluster.IsTrue(stalled, "Available"));
        Assert.Equal(2, cluster.Pods.Count(pod => before.Contains(pod.Uid())));
        await load.MoreAsync(50, WritesWithin);

        await cluster.ChangeAsync(revert);
        await cluster.UntilReadyAsync();
        Assert.Equal(2, cluster.Pods.Count(pod => before.Contains(pod.Uid())));
        return stalled.Status.Conditions!.Single(each => each.Type == "Degraded").Message!;
    }

    private static string Version(string version) => $$"""{"version":"{{version}}"}""";

    private static bool IsDegraded(V1KvCluster cluster, string reason) =>
        cluster.Status.Conditions?.Any(each => each.Type == "Degraded" && each.Status == "True" &&
            each.Reason == reason) == true;
}
