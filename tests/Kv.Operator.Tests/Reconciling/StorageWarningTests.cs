using k8s.Models;
using Kv.Operator.Tests.Plugin;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

[Quick]
public sealed class StorageWarningTests
{
    [Theory]
    [InlineData(400, "512Mi", "^True AllBound $")]
    [InlineData(420, "512Mi", "^False LowMemory .*limits.memory")]
    [InlineData(470, "1Gi", "^False LowSpace .*times that quota.$")]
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

    [Theory]
    [InlineData(200, "256Mi", "2Gi", "^True AllBound $")]
    [InlineData(210, "256Mi", "2Gi", "^True LowMemory .*evict.*requests.memory")]
    [InlineData(210, null, "2Gi", "^True AllBound $")]
    [InlineData(210, null, null, "^True LowMemory .*requests.memory")]
    [InlineData(420, "256Mi", "512Mi", "^False LowMemory .*limits.memory.*requests.memory")]
    [InlineData(470, "256Mi", "2Gi", "^False LowSpace .*storage.size.*requests.memory")]
    public async Task Data_above_the_memory_request_adds_a_warning_but_makes_no_condition_false(
        long mebibytes, string? request, string? limit, string expected)
    {
        using Harness harness = await WithDataAsync(mebibytes, limit, request);

        IList<V1Condition> conditions = harness.Cluster!.Status.Conditions!;
        V1Condition storage = conditions.Single(each => each.Type == "StorageReady");
        Assert.Matches(expected, $"{storage.Status} {storage.Reason} {storage.Message}");
        Assert.Contains(conditions, each => each is { Type: "Ready", Status: "True" });
        Assert.Contains(conditions, each => each is { Type: "Degraded", Status: "False" });
    }

    [Theory]
    [InlineData(200, false)]
    [InlineData(210, true)]
    public async Task The_plugin_shows_the_warning_about_the_memory_request(long mebibytes, bool isShown)
    {
        using Harness harness = await WithDataAsync(mebibytes, memory: "2Gi", request: "256Mi");

        string screen = PluginTests.StatusOf(harness.Cluster!, DateTimeOffset.UtcNow);

        Assert.Equal(isShown, screen.Contains("Warning: LowMemory", StringComparison.Ordinal));
    }

    /// <summary>One member on a volume of 1Gi.</summary>
    /// <param name="memory">The memory limit; null for none.</param>
    internal static async Task<Harness> WithDataAsync(long mebibytes, string? memory, string? request = null)
    {
        var harness = new Harness(1);
        harness.Change(cluster =>
            cluster.Spec.Resources = new() { Requests = MemoryOf(request), Limits = MemoryOf(memory) });
        harness.Members.FullStores.Add("demo-0");
        harness.Members.StoreBytes["demo-0"] = mebibytes << 20;
        await harness.SettleAsync();
        return harness;
    }

    private static Dictionary<string, ResourceQuantity>? MemoryOf(string? amount) =>
        amount is null ? null : new() { ["memory"] = amount };
}
