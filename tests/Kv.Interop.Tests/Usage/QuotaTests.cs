using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kvoperator;

namespace Kv.Interop.Tests.Usage;

public sealed class QuotaTests
{
    [Fact]
    public async Task Quotas_survive_a_restart_raise_no_alarm_and_keep_the_hashes_equal_to_those_of_etcd()
    {
        await using TestCluster cluster =
            await TestCluster.StartAsync([NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Etcd35]);
        RawAnswer nested = await SetAsync(cluster, "[{ prefix: /a/, size: 1k }, { prefix: /a/b/, size: 1k }]");
        Assert.Contains("cannot be nested", nested.Detail, StringComparison.Ordinal);
        Assert.True((await SetAsync(cluster, "[{ prefix: /a/, size: 1k }]")).Succeeded);
        await cluster.KillAsync("m1");
        await cluster.RestartAsync("m1");

        await cluster.AskAsync<PutResponse>("m1", "KV/Put", Put("/a/1"));
        ApiException refused = await cluster.RefuseAsync("m1", "KV/Put", Put("/a/2"));
        await cluster.AskAsync<PutResponse>("m1", "KV/Put", Put("/b/1"));
        await cluster.AskAsync<PutResponse>("m2", "KV/Put", Put("/a/3"));
        await cluster.AskAsync<PutResponse>("m3", "KV/Put", Put("/a/4"));

        Assert.Equal("etcdserver: mvcc: database space exceeded", refused.Detail);
        Assert.Empty((await cluster.AskAsync<AlarmResponse>("m3", "Maintenance/Alarm", new AlarmRequest())).Alarms);
        await cluster.MustAgreeAsync();
        Uri first = cluster.Nodes["m1"].Url;
        Assert.Equal(4, await Metrics.ReadAsync(first, "kv_node_prefix_keys{prefix=\"(hidden)\"}"));
        Assert.Equal(
            3312, await Metrics.ReadAsync(first, "kv_node_quota_bytes{mode=\"Enforce\",prefix=\"(hidden 1)\"}"));
    }

    [Fact]
    public async Task Etcd_applies_the_marked_expiry_of_a_lease()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours, NodeProgram.Etcd35]);
        await cluster.LeadAsync("m1");
        PutRequest put = Put("/a/1");
        await ExpiringKey.PutAsync(cluster, "m1", put);

        await cluster.UntilAsync("the key expires", async () =>
            (await cluster.AskAsync<RangeResponse>("m2", "KV/Range", new RangeRequest { Key = put.Key })).Count == 0);

        await cluster.MustAgreeAsync();
    }

    private static PutRequest Put(string key) =>
        new() { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFrom(new byte[1000]) };

    private static async Task<RawAnswer> SetAsync(TestCluster cluster, string quotas)
    {
        using var client = new RawGrpc(cluster.Nodes["m1"].Url);
        return await client.CallAsync(
            "/kvoperator.StoreUsage/SetQuotas", [new SetQuotasRequest { Quotas = quotas }.ToByteArray()]);
    }
}
