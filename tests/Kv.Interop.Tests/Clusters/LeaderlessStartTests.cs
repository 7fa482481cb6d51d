using System.Net;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Starts a member while the others are down. Clients must wait, and monitoring must show why.</summary>
public sealed class LeaderlessStartTests : IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    private readonly TempDirectory _folder = new();

    public static TheoryData<string> Programs => new("ours", "etcd 3.5");

    [Theory]
    [MemberData(nameof(Programs))]
    public async Task Metrics_and_health_are_served_before_there_is_a_leader(string program)
    {
        var metrics = new Uri($"http://{Loopback.NextAddress()}");
        var settings = new NodeSettings(_folder["m1"]);
        settings = settings with
        {
            InitialCluster = $"m1={settings.PeerUrl},absent=http://{Loopback.NextAddress()}",
            Extra = [$"--listen-metrics-urls={metrics.GetLeftPart(UriPartial.Authority)}"],
        };
        NodeProgram one = program == "ours" ? NodeProgram.Ours : NodeProgram.Etcd35;
        await using var node = NodeProcess.Launch(one, settings);
        Assert.True(await node.WaitForOutputAsync("serving metrics", WaitTimeout), node.Output);

        await Metrics.WaitForAsync(metrics, "etcd_server_has_leader", 0);
        using var client = new HttpClient { BaseAddress = metrics };
        using HttpResponseMessage health = await client.GetAsync(new Uri("/health", UriKind.Relative));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, health.StatusCode);
        Assert.Contains("NO LEADER", await health.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.False(node.HasExited);
    }

    public void Dispose() => _folder.Dispose();
}
