using Etcdserverpb;
using Google.Protobuf;
using Kv.Operator.Api;

namespace Kv.Operator.Tests.Scenarios;

[Collection(PatientCollection.Name)]
public sealed class ResumeScenarios(ScenarioSite site)
{
    private static DateTime Deadline => DateTime.UtcNow + ScenarioCluster.Patience;

    [Fact]
    public async Task A_cluster_that_is_deleted_and_applied_again_has_its_data()
    {
        site.Operator.Start();
        string name = site.NextName("again");
        var key = ByteString.CopyFromUtf8("kept");
        string? id;
        await using (ScenarioCluster first = await ScenarioCluster.CreateNamedAsync(
            site, name, spec => spec.Storage.Retention.WhenDeleted = VolumeRetention.Retain))
        {
            id = (await first.UntilReadyAsync()).Status.ClusterId;
            await KvOf(first).PutAsync(new PutRequest { Key = key, Value = key }, deadline: Deadline);
        }

        await site.Kubectl.RunAsync(["delete", "kvc", name, "--namespace", site.Space, "--ignore-not-found"]);
        await using ScenarioCluster second = await ScenarioCluster.CreateNamedAsync(site, name, _ => { });

        Assert.Equal(id, (await second.UntilReadyAsync()).Status.ClusterId);
        RangeResponse read = await KvOf(second).RangeAsync(new RangeRequest { Key = key }, deadline: Deadline);
        Assert.Equal(key, Assert.Single(read.Kvs).Value);
    }

    private static KV.KVClient KvOf(ScenarioCluster cluster) => new(cluster.Channels.For(cluster.Serving()[0]));
}
