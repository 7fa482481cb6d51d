using Etcdserverpb;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Clusters;

public sealed class CleanStopTests
{
    [Fact]
    public async Task Etcd_leads_alone_on_the_data_of_a_member_whose_last_entry_removed_its_peer()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours, NodeProgram.Ours]);
        await cluster.LeadAsync("m1");
        PutResponse before = await Damage.PutAsync(cluster, "m1", "a", "1");
        await cluster.RemoveAsync("m2");
        await cluster.StopAsync("m1");

        await cluster.RestartAsync("m1", NodeProgram.Etcd35);

        PutResponse after = await Damage.PutAsync(cluster, "m1", "a", "2");
        Assert.Equal(before.Header.Revision + 1, after.Header.Revision);
    }
}
