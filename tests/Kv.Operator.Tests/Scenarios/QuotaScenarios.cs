using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using k8s.Models;
using Kv.Operator.Members;

namespace Kv.Operator.Tests.Scenarios;

/// <summary><c>spec.prefixQuotas</c>, with the real operator and real members.</summary>
public sealed class QuotaScenarios(ScenarioFixture site) : IClassFixture<ScenarioFixture>
{
    [Fact]
    public async Task Quotas_are_set_and_removed_without_a_restart_and_reach_a_new_member()
    {
        await using ScenarioCluster cluster =
            await ScenarioCluster.CreateAsync(site, "quota", spec => spec.Replicas = 1);
        await cluster.UntilReadyAsync();
        string[] pods = [.. cluster.Pods.Select(pod => pod.Uid())];

        await cluster.ChangeAsync("""{"prefixQuotas":[{"prefix":"/a/","size":"1k"}]}""");
        await site.UntilAsync(
            "the quota to hold", async () => !await CanPutAsync(cluster, cluster.Serving()[0], "/a/"));
        Assert.True(await CanPutAsync(cluster, cluster.Serving()[0], "/b/"));
        await cluster.ScaleAsync(2);
        await cluster.UntilAsync("grow", current => ScenarioCluster.IsReady(current) && cluster.Serving().Count == 2);
        foreach (MemberEndpoint member in cluster.Serving())
            Assert.False(await CanPutAsync(cluster, member, "/a/"));

        await cluster.ChangeAsync("""{"prefixQuotas":null}""");
        await site.UntilAsync("the quota to end", () => CanPutAsync(cluster, cluster.Serving()[1], "/a/"));
        Assert.Contains(cluster.Pods, pod => pods.Contains(pod.Uid()));
    }

    private static async Task<bool> CanPutAsync(ScenarioCluster cluster, MemberEndpoint member, string prefix)
    {
        var put = new PutRequest
        {
            Key = ByteString.CopyFromUtf8($"{prefix}{Guid.NewGuid()}"),
            Value = ByteString.CopyFrom(new byte[1000]),
        };
        try
        {
            await new KV.KVClient(cluster.Channels.For(member))
                .PutAsync(put, cancellationToken: TestContext.Current.CancellationToken);
            return true;
        }
        catch (RpcException exception) when (exception.StatusCode == StatusCode.ResourceExhausted)
        {
            return false;
        }
    }
}
