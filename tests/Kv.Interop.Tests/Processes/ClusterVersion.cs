using System.Text.Json.Nodes;

namespace Kv.Interop.Tests.Processes;

/// <summary>Waits for the cluster version. A new member serves before it is set, but comparisons with recordings need
/// it.</summary>
public static class ClusterVersion
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(30);
    private static readonly HttpClient Client = new();

    /// <param name="desired">By default, any version will do.</param>
    public static async Task WaitForAsync(Uri node, string? desired = null)
    {
        using var timer = new PeriodicTimer(Interval);
        DateTime end = DateTime.UtcNow + WaitMax;
        string page;
        do
        {
            page = await Client.GetStringAsync(new Uri(node, "/version"));
            JsonNode version = JsonNode.Parse(page)!;
            string? cluster = (string?)version["etcdcluster"];

            // etcd 3.5 reports no storage version.
            bool stored = version["storage"] is null || (string?)version["storage"] == cluster;
            if (desired is null ? cluster != "not_decided" && stored : cluster == desired)
                return;
        }
        while (DateTime.UtcNow < end && await timer.WaitForNextTickAsync());
        Assert.Fail($"No cluster version within {WaitMax}: {page}");
    }
}
