using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Tests.Health;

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

    [Fact]
    public async Task A_failed_backup_and_a_refused_tenant_are_in_the_listing_and_in_the_status()
    {
        await using ScenarioCluster cluster = await ScenarioCluster.CreateAsync(site, "hidden", spec =>
        {
            (spec.Replicas, spec.PrefixQuotas) = (1, [new() { Prefix = "/tenant/", Size = "1k" }]);
            spec.Storage.ResumeFrom = "None"; // Otherwise the cluster waits until it can read the bucket.
            spec.Snapshots = new() { Schedule = "30 3 * * *", Immediate = true };
            spec.Snapshots.Destination.S3 =
                new() { Bucket = "backups", Endpoint = "http://127.0.0.1:9", CredentialsSecret = "gone" };
        });
        await cluster.UntilReadyAsync();
        await site.UntilAsync("the refusal", async () => !await CanPutAsync(cluster, cluster.Serving()[0], "/tenant/"));

        V1KvCluster troubled = await cluster.UntilAsync(
            "list both", current => HealthViews.ReasonsOf(current) is ["PrefixFull", "SecretMissing"]);

        HealthViews.MustAgree(troubled);
        Assert.True(ScenarioCluster.IsReady(troubled));
        Assert.Matches(
            $"{cluster.Name} +Now +1 +1 +Running +None .* The prefix \"/tenant/\" has reached its quota",
            await site.Kubectl.RunAsync("get", "kvc", cluster.Name, "-n", troubled.Namespace(), "-o", "wide"));

        await cluster.ChangeAsync("""{"prefixQuotas":null,"snapshots":null}""");
        await cluster.UntilAsync("be healthy", current => current.Status.Attention == "None");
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
