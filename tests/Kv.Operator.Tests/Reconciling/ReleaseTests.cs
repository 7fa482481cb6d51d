using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Tests release numbers in <c>spec.version</c>, in the status and in the files that name the release.
/// </summary>
[Quick]
public sealed class ReleaseTests
{
    [Theory]
    [InlineData("3.7.1", "10.6.0", "10.6.0")]
    [InlineData("10.6.0", "10.6.1", "10.6.1")]
    [InlineData("11.0.0", "10.6.0", "10.6.0")]
    [InlineData("10.0.0", "11.0.0", "11.0.0")]
    [InlineData("10.6.0", "3.7.1", null)]
    public async Task A_change_of_release_is_an_upgrade_with_a_snapshot(string from, string to, string? release)
    {
        using Harness harness = await SettledAsync(from);

        harness.Change(cluster => cluster.Spec.Version = to);
        await harness.StepUntilAsync(() => TagsOf(harness).Contains(to));

        Assert.Equal((from, to), (harness.Cluster!.Status.Upgrade?.From, harness.Cluster.Status.Upgrade?.To));
        Assert.Equal($"demo-before-{to}", Assert.Single(harness.Api.All<V1KvSnapshot>()).Name());
        await harness.SettleAsync();
        KvClusterStatus status = harness.Cluster!.Status;
        Assert.Equal([to], TagsOf(harness));
        Assert.Equal(("Running", "3.7.1", release), (status.Phase, status.Version, status.Release));
        Assert.Null(status.Upgrade);
    }

    [Theory]
    [InlineData("11.0.0", "10.5.0")]
    [InlineData("3.7.1", "10.2.0")]
    [InlineData("10.3.0", "10.5.9")]
    public async Task No_cluster_moves_to_a_release_before_the_oldest_supported(string from, string to)
    {
        using Harness harness = await SettledAsync(from);

        harness.Change(cluster => cluster.Spec.Version = to);
        await harness.RunAsync(minutes: 2);

        Assert.Equal([from], TagsOf(harness));
        Assert.Contains(("Degraded", "True", "UnsupportedVersion"), harness.Reasons);
        Assert.Contains("Choose 10.6.0 or later.", harness.Cluster!.Status.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_cluster_of_an_old_release_may_pull_that_release_from_another_registry()
    {
        using Harness harness = await SettledAsync("10.4.0");

        harness.Change(cluster => (cluster.Spec.Version, cluster.Spec.Image) = (null, "mirror/kv-node:10.4.0"));
        await harness.SettleAsync();

        Assert.All(
            harness.Api.All<V1Pod>(), pod => Assert.Equal("mirror/kv-node:10.4.0", pod.Spec.Containers[0].Image));
    }

    [Fact]
    public async Task A_rollback_halfway_takes_no_second_snapshot()
    {
        using Harness harness = await SettledAsync("3.7.1");
        harness.Change(cluster => cluster.Spec.Version = "10.6.0");
        await harness.StepUntilAsync(() => TagsOf(harness).Contains("10.6.0"));

        harness.Change(cluster => cluster.Spec.Version = "3.7.1");
        await harness.SettleAsync();

        Assert.Equal(["3.7.1"], TagsOf(harness));
        Assert.Single(harness.Api.All<V1KvSnapshot>());
    }

    [Fact]
    public async Task A_cluster_that_names_no_version_keeps_its_pods_under_a_newer_operator()
    {
        using Harness harness = await SettledAsync("3.7.1");
        string[] before = [.. harness.Api.All<V1Pod>().Select(pod => pod.Uid())];

        harness.Change(cluster => cluster.Spec.Version = null);
        await harness.SettleAsync();

        Assert.Equal(before, harness.Api.All<V1Pod>().Select(pod => pod.Uid()));
    }

    [Fact]
    public void The_operator_knows_its_own_release() =>
        Assert.NotNull(Releases.EtcdVersionOf(Version.Parse(Releases.Current)));

    [Theory]
    [InlineData("charts/kv-operator/Chart.yaml", "\nversion: RELEASE\nappVersion: \"RELEASE\"\n")]
    [InlineData("charts/kv-cluster/Chart.yaml", "\nversion: RELEASE\nappVersion: \"RELEASE\"\n")]
    [InlineData("Dockerfile.node", "image.version=\"RELEASE\"")]
    [InlineData("Dockerfile.operator", "image.version=\"RELEASE\"")]
    public void Charts_and_images_have_the_release_number(string file, string text) => Assert.Contains(
        text.Replace("RELEASE", Releases.Current, StringComparison.Ordinal),
        File.ReadAllText(Path.Combine(ChartFiles.Root, file)),
        StringComparison.Ordinal);

    private static async Task<Harness> SettledAsync(string version)
    {
        var harness = new Harness();
        harness.Change(cluster => (cluster.Spec.Version, cluster.Spec.Snapshots) = (version, Disasters.Nightly()));
        await harness.SettleAsync();
        return harness;
    }

    private static string[] TagsOf(Harness harness) =>
        [.. harness.Api.All<V1Pod>().Select(pod => VersionSteps.NameOf(pod.Spec.Containers![0].Image!)).Distinct()];
}
