using k8s.Models;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

[Quick]
public sealed class StorageWarningTests
{
    [Theory]
    [InlineData(400, "512Mi", "^True AllBound $")]
    [InlineData(420, "512Mi", "^False LowMemory .*limits.memory")]
    [InlineData(470, "1Gi", "^False LowSpace .*times that.$")]
    [InlineData(470, "512Mi", "^False LowSpace .*storage.size.*limits.memory")]
    public async Task The_status_warns_before_the_data_outgrows_the_memory_or_half_of_the_volume(
        long mebibytes, string memory, string expected)
    {
        using Harness harness = await WithDataAsync(mebibytes, memory);

        IList<V1Condition> conditions = harness.Cluster!.Status.Conditions!;
        V1Condition storage = conditions.Single(each => each.Type == "StorageReady");
        Assert.Matches(expected, $"{storage.Status} {storage.Reason} {storage.Message}");
        Assert.Contains(conditions, each => each is { Type: "Ready", Status: "True" });
    }

    /// <summary>One member on a volume of 1Gi.</summary>
    internal static async Task<Harness> WithDataAsync(long mebibytes, string memory)
    {
        var harness = new Harness(1);
        harness.Change(cluster => cluster.Spec.Resources =
            new() { Limits = new Dictionary<string, ResourceQuantity> { ["memory"] = memory } });
        harness.Members.FullStores.Add("demo-0");
        harness.Members.StoreBytes["demo-0"] = mebibytes << 20;
        await harness.SettleAsync();
        return harness;
    }
}
