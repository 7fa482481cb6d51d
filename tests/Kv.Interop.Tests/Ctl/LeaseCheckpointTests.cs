using System.Diagnostics;
using Etcdserverpb;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Ctl;

/// <summary>The remaining time of a lease, when the leader changes.</summary>
public sealed class LeaseCheckpointTests
{
    private const long Ttl = 24;
    private const long Checkpointed = Ttl - 4;

    [Fact]
    public async Task A_lease_keeps_its_remaining_time_across_kills_until_it_is_renewed()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours]);
        await GrantAndAwaitCheckpointAsync(cluster);
        await cluster.KillAsync("m1");
        await cluster.RestartAsync("m1");
        Assert.InRange(await RemainingAsync(cluster, "m1"), 1, Checkpointed);

        var sinceRenewal = Stopwatch.StartNew();
        await CtlRun.AskAsync(cluster.Nodes["m1"].Endpoint, "lease keep-alive --once 1");
        await cluster.KillAsync("m1");
        await cluster.RestartAsync("m1");
        await MustBeRenewedAsync(cluster, "m1", sinceRenewal);
    }

    /// <summary>etcd does not clear a checkpoint when it renews the lease.</summary>
    [Fact]
    public async Task A_checkpoint_does_not_shorten_a_lease_that_etcd_has_renewed()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours, NodeProgram.Etcd35]);
        await cluster.LeadAsync("m1");
        await GrantAndAwaitCheckpointAsync(cluster);
        await cluster.LeadAsync("m2");
        var sinceRenewal = Stopwatch.StartNew();
        await CtlRun.AskAsync(cluster.Nodes["m2"].Endpoint, "lease keep-alive --once 1");
        await MustBeRenewedAsync(cluster, "m2", sinceRenewal);

        await cluster.LeadAsync("m1");
        await MustBeRenewedAsync(cluster, "m1", sinceRenewal);
        await cluster.MustAgreeAsync();
    }

    private static async Task GrantAndAwaitCheckpointAsync(TestCluster cluster)
    {
        await cluster.AskAsync<LeaseGrantResponse>(
            "m1", "Lease/LeaseGrant", new LeaseGrantRequest { ID = 1, TTL = Ttl });
        await cluster.UntilAsync("the lease is old", async () => await RemainingAsync(cluster, "m1") < Checkpointed);
        ulong index = (await cluster.StatusAsync("m1")).RaftAppliedIndex;
        await cluster.UntilAsync(
            "a checkpoint is applied", async () => (await cluster.StatusAsync("m1")).RaftAppliedIndex > index);
    }

    // The remaining time is rounded down.
    private static async Task MustBeRenewedAsync(TestCluster cluster, string name, Stopwatch sinceRenewal) =>
        Assert.True(await RemainingAsync(cluster, name) >= Ttl - sinceRenewal.Elapsed.TotalSeconds - 1);

    private static async Task<long> RemainingAsync(TestCluster cluster, string name) =>
        (await cluster.AskAsync<LeaseTimeToLiveResponse>(
            name, "Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = 1 })).TTL;
}
