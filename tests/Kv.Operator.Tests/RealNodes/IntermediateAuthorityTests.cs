using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

[OutsideGate("ChainTests checks chains of certificates.")]
public sealed class IntermediateAuthorityTests : RealNodeTest
{
    private readonly CompanyAuthority _company = new();

    [RealFact]
    public async Task A_missing_intermediate_is_reported_and_the_complete_chain_works_for_every_caller()
    {
        await WriteAsync("clients", "R|L");
        await WriteAsync("peers", "I|L");
        await using ScenarioCluster cluster = await ScenarioCluster.CreateNamedAsync(Site, "store", spec =>
        {
            spec.Replicas = 2;
            spec.Tls = new TlsSpec
            {
                Client = new() { Issuer = CertificateIssuer.Secret, SecretName = "clients" },
                Peer = new() { Issuer = CertificateIssuer.Secret, SecretName = "peers" },
            };
            spec.Tls.Client.RequireClientCertificate = true;
        });

        V1KvCluster stuck = await cluster.UntilAsync("report the TLS error", current =>
            current.Status.Conditions?.Any(each => each is { Type: "MemberUnreachable", Reason: "TlsError" }) == true);
        Assert.Equal("Forming", stuck.Status.Phase);
        Assert.Contains("certificate signed by unknown authority", stuck.Status.Message, StringComparison.Ordinal);
        await WriteAsync("clients", "R|LIU");

        Assert.False(ScenarioCluster.IsTrue(
            await cluster.UntilAsync("be ready", ScenarioCluster.IsReady), "MemberUnreachable"));
        string snapshot = await StartSnapshotAsync(cluster);
        Assert.Equal("OK", (await KubectlAsync("exec", "store-1", "--", "etcdctl", "put", "a", "b")).Trim());
        await UntilAsync("the snapshot", () => IsDoneAsync(snapshot));
        Assert.Contains("TLS handshake failed", await KubectlAsync(
            "get", "events", "--field-selector=reason=MemberUnreachable"), StringComparison.Ordinal);
    }

    private Task WriteAsync(string secret, string layout)
    {
        string[] hosts = [$"store.{Site.Space}.svc", $"*.store-peers.{Site.Space}.svc"];
        (string authorities, string certificate, string key) =
            _company.Issue(layout, [.. hosts, .. hosts.Select(host => $"{host}.cluster.local")]);
        return EtcdTrust.WriteAsync(Site, secret, new TlsCredentials(authorities, certificate, key));
    }
}
