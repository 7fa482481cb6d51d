using Etcdserverpb;
using Google.Protobuf;
using Kv.Operator.Api;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

[OutsideGate("AuthorityLossTests simulates a deleted CA.")]
public sealed class LostAuthorityTests : RealNodeTest
{
    [RealFact]
    public async Task A_deleted_CA_is_reported_and_copies_of_certificates_work_during_the_overlap()
    {
        await using ScenarioCluster cluster = await CreateAsync(
            replicas: 1, spec => spec.Tls = new TlsSpec { Client = new() { RequireClientCertificate = true } });
        await cluster.UntilAsync("be ready", ScenarioCluster.IsReady);
        var copy = await EtcdTrust.ReadAsync(Site, $"{cluster.Name}-user-tls");

        await KubectlAsync("delete", "secret", $"{cluster.Name}-ca");
        await cluster.ChangeAsync("""{"tls":{"client":{"users":["app"]}}}"""); // makes the operator read its Secrets
        await UntilReasonAsync(cluster, "OldAuthorityTrusted");
        var during = await EtcdTrust.ReadAsync(Site, $"{cluster.Name}-user-tls");
        Assert.Contains(copy.Authorities.Trim(), during.Authorities, StringComparison.Ordinal);

        // A certificate from the new CA works only after the member has loaded the new bundle.
        cluster.Trust = await EtcdTrust.ReadAsync(Site, $"{cluster.Name}-user-app-tls");
        await PutAsync(cluster);
        cluster.Trust = copy with { Authorities = during.Authorities };
        await PutAsync(cluster);

        // The lost CA cannot sign its successor, so the rotation waits for a person. This test's client keeps its copy.
        string confirmation = (await cluster.GetAsync()).Status.AuthorityRotationOverride!;
        await cluster.AnnotateAsync(
            Names.RefuseClients, confirmation.Replace("old-trust", "old-certificates", StringComparison.Ordinal));
        await UntilReasonAsync(cluster, "OldAuthorityDropped");
        cluster.Trust = await EtcdTrust.ReadAsync(Site, $"{cluster.Name}-user-tls");
        Assert.DoesNotContain(copy.Authorities.Trim(), cluster.Trust.Authorities, StringComparison.Ordinal);
        await PutAsync(cluster);
        string missing = $"The Secret {cluster.Name}-ca was missing";
        Assert.Contains(missing, Site.Operator.Output, StringComparison.Ordinal);
        Assert.Contains(
            missing,
            await KubectlAsync("get", "events", "--field-selector=reason=AuthorityLost,type=Warning"),
            StringComparison.Ordinal);
    }

    private static Task<V1KvCluster> UntilReasonAsync(ScenarioCluster cluster, string reason) => cluster.UntilAsync(
        $"report {reason}",
        current => current.Status.Conditions!.Any(each => each.Type == "AuthorityLost" && each.Reason == reason));

    private static Task<PutResponse> PutAsync(ScenarioCluster cluster) => cluster.AskAsync(
        member => new KV.KVClient(member).PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("key") }),
        ScenarioCluster.WaitTimeout);
}
