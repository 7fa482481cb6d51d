using Etcdserverpb;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.WellBehaved;

/// <summary>The clients must expect no more of a member than etcd does.</summary>
public sealed class WellBehavedClientsTests(ITestOutputHelper output)
{
    [Fact]
    [OutsideGate(OutsideGateAttribute.TestsTheHarness)]
    public async Task The_clients_find_no_fault_in_etcd()
    {
        await using TestCluster cluster =
            await TestCluster.StartAsync([NodeProgram.Etcd35, NodeProgram.Etcd35, NodeProgram.Etcd35]);
        using var clients = new WellBehavedClients(output);
        await clients.ConnectAsync(cluster);

        // The watchers start at revision 1, so this compaction cancels each of them.
        long revision = (await cluster.StatusAsync("m1")).Header.Revision;
        await cluster.AskAsync<CompactionResponse>("m1", "KV/Compact", new CompactionRequest { Revision = revision });

        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(12));
        Assert.Empty(await clients.RunAsync(stop.Token));
    }
}
