using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Tests.Scenarios;

namespace Kv.Operator.Tests.RealNodes;

public sealed class ResumeScenarios : RealNodeTest
{
    [Fact]
    public async Task A_cluster_that_is_deleted_and_applied_again_serves_its_data_to_clients_with_old_certificates()
    {
        var key = ByteString.CopyFromUtf8("kept");
        TlsCredentials trust;
        string? id;
        await using (ScenarioCluster first = await ApplyAsync(VolumeRetention.Retain))
        {
            id = (await first.UntilAsync("be ready", ScenarioCluster.IsReady)).Status.ClusterId;
            V1Secret? secret = await Site.Client.GetAsync<V1Secret>("again-user-tls", Site.Space);
            string Text(string name) => Encoding.UTF8.GetString(secret!.Data![name]);
            first.Trust = trust = new TlsCredentials(Text("ca.crt"), Text("tls.crt"), Text("tls.key"));
            await first.AskAsync(
                member => new KV.KVClient(member).PutAsync(new PutRequest { Key = key, Value = key }),
                ScenarioCluster.WaitTimeout);
        }

        await using (ScenarioCluster second = await ApplyAsync(VolumeRetention.Delete))
        {
            second.Trust = trust;
            Assert.Equal(id, (await second.UntilReadyAsync()).Status.ClusterId);
            RangeResponse read = await second.AskAsync(
                member => new KV.KVClient(member).RangeAsync(new RangeRequest { Key = key }),
                ScenarioCluster.WaitTimeout);
            Assert.Equal(key, Assert.Single(read.Kvs).Value);
        }

        await UntilAsync(
            "the CA to be deleted with the volumes",
            async () => await Site.Client.GetAsync<V1Secret>("again-ca", Site.Space) is null);
    }

    private Task<ScenarioCluster> ApplyAsync(VolumeRetention whenDeleted) =>
        ScenarioCluster.CreateNamedAsync(Site, "again", spec =>
        {
            spec.Storage.Retention.WhenDeleted = whenDeleted;
            spec.Tls = new TlsSpec { Client = new() { RequireClientCertificate = true }, Peer = new() };
        });
}
