using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Programs;
using static Kv.Operator.Tests.Charts.ValuesFiles;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Compares docs/reference/sizing.md with the chart's values files and with the operator's warnings.</summary>
public sealed class SizingTests : IDisposable
{
    private readonly Helm _helm = new();

    [Fact]
    public void Every_recommended_size_holds_a_full_store_without_a_warning()
    {
        (string Name, Sizes Sizes)[] rows = [.. Rows()];

        Assert.Equal(6, rows.Length);
        Assert.All(rows.Select(row => row.Sizes), sizes =>
        {
            long log = StoreSizing.LogBytes + BytesOf(new ArchiveSpec().HeldLogSize);
            Assert.True(StoreSizing.FitsVolume((2 * sizes.Quota) + log, sizes.Volume));
            Assert.True(2 * sizes.Volume >= 5 * sizes.Quota);
            Assert.True(StoreSizing.FitsMemory(sizes.Quota, sizes.Limit));
        });

        // Only the control plane's file leaves the memory to the operator's defaults.
        Assert.All(rows.Where(row => row.Name != ControlPlane), row =>
            Assert.Equal(row.Sizes.Limit, row.Sizes.Request));
    }

    [Theory]
    [InlineData(Production)]
    [InlineData(ControlPlane)]
    public async Task A_member_gets_the_sizes_that_the_page_lists_for_its_values(string file)
    {
        KvClusterSpec spec = (await RenderAsync(_helm, file)).Spec;
        using var world = new Harness(1);
        world.Change(cluster => (cluster.Spec.Storage, cluster.Spec.Resources) = (spec.Storage, spec.Resources));
        await world.SettleAsync();

        V1ResourceRequirements given = world.Api.All<V1Pod>().Single().Spec.Containers[0].Resources;
        var layout = new ClusterLayout(world.Cluster!, new OperatorDefaults());
        var actual = new Sizes(
            given.Requests["memory"].ToInt64(),
            given.Limits["memory"].ToInt64(),
            layout.QuotaBytes,
            layout.VolumeBytes);
        Assert.Equal(Rows().Single(row => row.Name == file).Sizes, actual);
    }

    /// <param name="quota">What these values gave when the files had a size of 10Gi and no quota.</param>
    [Theory]
    [InlineData(Production, "keep=true", "7.5Gi")]
    [InlineData(Production, "spec.storage.size=40Gi", "30Gi")]
    [InlineData(Production, "spec.storage.size=4Gi", "3Gi")]
    [InlineData(Production, "spec.storage.quota=9Gi", "9Gi")]
    [InlineData(Production, "spec.storage.size=40Gi,spec.storage.quota=7680Mi", "7.5Gi")]
    [InlineData(Production, "spec.storage.size=40Gi,spec.storage.quota=7.5Gi", "7.5Gi")]
    [InlineData(ControlPlane, "keep=true", "7.5Gi")]
    [InlineData(ControlPlane, "spec.storage.size=20Gi", "15Gi")]
    [InlineData(ControlPlane, "spec.storage.size=100Gi", "32Gi")]
    public async Task The_values_files_keep_the_quota_of_earlier_releases(string file, string own, string quota)
    {
        V1KvCluster cluster = await RenderAsync(_helm, file, "--set", own);

        Assert.Equal(BytesOf(quota), new ClusterLayout(cluster, new OperatorDefaults()).QuotaBytes);
    }

    [Theory]
    [InlineData("limits.memory=4Gi", "4Gi")]
    [InlineData("limits.memory=9.5Gi", "9.5Gi")]
    [InlineData("limits.memory=10G", "10G")]
    [InlineData("limits.memory=4e9", "4G")]
    [InlineData("limits.memory=4294967296", "4Gi")]
    [InlineData("limits.memory=10241Mi", "10Gi")]
    [InlineData("limits.memory=1Ti", "10Gi")]
    [InlineData("requests.memory=1Gi", "1Gi")]
    public async Task The_memory_request_of_the_production_values_follows_a_lower_limit(string own, string request)
    {
        V1KvCluster cluster = await RenderAsync(_helm, Production, "--set", $"spec.resources.{own}");

        Assert.Equal(BytesOf(request), cluster.Spec.Resources!.Requests["memory"].ToInt64());
    }

    [Fact]
    public async Task The_production_values_roll_out_on_volumes_of_10Gi_that_cannot_grow()
    {
        KvClusterSpec spec = (await RenderAsync(_helm, Production)).Spec;
        using var world = new Harness(3);
        world.Api.Add(new V1StorageClass { Metadata = new() { Name = "fixed" }, AllowVolumeExpansion = false });
        world.Change(cluster => cluster.Spec.Storage = new() { Size = "10Gi", StorageClassName = "fixed" });
        await world.SettleAsync();

        spec.Storage.StorageClassName = "fixed";
        world.Change(cluster => (cluster.Spec.Storage, cluster.Spec.Resources) = (spec.Storage, spec.Resources));
        await world.RunAsync(minutes: 5);

        Assert.Contains(world.Cluster!.Status.Conditions!, each => each is { Type: "Ready", Status: "True" });
        Assert.Contains(world.Cluster.Status.Conditions!, each => each.Reason == "CannotGrow");
        Assert.All(world.Api.All<V1Pod>().Select(pod => pod.Spec.Containers[0]), node =>
        {
            Assert.Contains($"--quota-backend-bytes={BytesOf("7.5Gi")}", node.Args);
            Assert.Equal(BytesOf("10Gi"), node.Resources.Limits["memory"].ToInt64());
        });
    }

    public void Dispose() => _helm.Dispose();

    private static long BytesOf(string quantity) => new ExactQuantity(quantity).RoundUp();

    private static IEnumerable<(string Name, Sizes Sizes)> Rows()
    {
        foreach (string line in File.ReadLines(Path.Combine(ChartFiles.Root, "docs", "reference", "sizing.md")))
        {
            string[] cells = line.Split('|', StringSplitOptions.TrimEntries);
            long[] sizes = [.. cells.Where(cell => cell is [>= '0' and <= '9', .., 'M' or 'G', 'i']).Select(BytesOf)];
            if (sizes is [var request, var limit, var quota, var volume])
                yield return (cells[1].Trim('`'), new Sizes(request, limit, quota, volume));
        }
    }

    private sealed record Sizes(long Request, long Limit, long Quota, long Volume);
}
