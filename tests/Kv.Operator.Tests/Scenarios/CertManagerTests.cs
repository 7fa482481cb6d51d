using System.Security.Cryptography;
using System.Text;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Tests the cert-manager integration. The test itself acts as cert-manager.</summary>
[Collection(UntimedScenarioCollection.Name)]
[OutsideGate("TrustTests simulates certificates from another issuer.")]
public sealed class CertManagerTests(ScenarioFixture site)
{
    internal const string Definition =
        """
        apiVersion: apiextensions.k8s.io/v1
        kind: CustomResourceDefinition
        metadata: { name: certificates.cert-manager.io }
        spec:
          group: cert-manager.io
          names: { kind: Certificate, listKind: CertificateList, plural: certificates, singular: certificate }
          scope: Namespaced
          versions:
          - name: v1
            served: true
            storage: true
            subresources: { status: {} }
            schema:
              openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true }
        """;

    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task A_cluster_gets_its_certificates_from_cert_manager_once_that_is_there()
    {
        Assert.SkipWhen(ScenarioFixture.IsForeign, "A real cert-manager would want a real issuer.");
        await using ScenarioCluster cluster = await ScenarioCluster.CreateAsync(site, "managed", spec =>
        {
            spec.Replicas = 1;
            spec.Tls = new TlsSpec
            {
                Client = new ClientTlsSpec
                {
                    Issuer = CertificateIssuer.CertManager,
                    IssuerRef = new IssuerReference { Name = "ours", Kind = IssuerKind.ClusterIssuer },
                    ExtraNames = ["db.example.org", "10.1.2.3"],
                    RequireClientCertificate = true,
                    OperatorUser = "op",
                },
                Peer = new PeerTlsSpec
                {
                    Issuer = CertificateIssuer.CertManager,
                    IssuerRef = new IssuerReference { Name = "ours" },
                },
            };
        });
        await cluster.UntilAsync(
            "miss cert-manager",
            current => Says(current, "Install cert-manager") && current.Status.Conditions!.Any(each =>
                each is { Type: "Degraded", Status: "True", Reason: nameof(BlockReason.CertManagerMissing) }),
            Soon);

        await site.Kubectl.RunWithAsync(Definition, "apply", "-f", "-");
        await cluster.UntilAsync(
            "wait for cert-manager", current => Says(current, $"cert-manager to issue {cluster.Name}-peer-tls"), Soon);

        using var stop = new CancellationTokenSource();
        var authority = IssuedCertificate.MakeAuthority("test", DateTimeOffset.UtcNow, TimeSpan.FromDays(1));
        Task issuing = IssueAsync(site, authority, stop.Token);
        await cluster.UntilAsync("be ready", current => ScenarioCluster.IsTrue(current, "Ready"));
        await stop.CancelAsync();
        await issuing;

        Assert.Equal("op", (await GetAsync($"{cluster.Name}-user-op-tls")).Spec.CommonName);
        V1Certificate asked = await GetAsync($"{cluster.Name}-client-tls");
        Assert.Equal(("ours", IssuerKind.ClusterIssuer), (asked.Spec.IssuerRef.Name, asked.Spec.IssuerRef.Kind));
        Assert.Contains("db.example.org", asked.Spec.DnsNames!);
        Assert.Equal(["10.1.2.3"], asked.Spec.IpAddresses!);
        Assert.Contains($"*.{cluster.Name}-peers.{site.Space}.svc", asked.Spec.DnsNames!);
        Assert.True(asked.IsOwnedBy(await cluster.GetAsync()));
        V1Secret secret = (await site.Client.GetAsync<V1Secret>($"{cluster.Name}-client-tls", site.Space))!;
        Assert.Equal(authority.Certificate, Encoding.UTF8.GetString(secret.Data!["ca.crt"]));
        Assert.Null(await site.Client.GetAsync<V1Secret>($"{cluster.Name}-ca", site.Space));
        Assert.NotNull(await site.Client.GetAsync<V1Secret>($"{cluster.Name}-user-tls", site.Space));
    }

    private async Task<V1Certificate> GetAsync(string name) =>
        (await site.Client.GetAsync<V1Certificate>(name, site.Space))!;

    private static bool Says(V1KvCluster cluster, string text) =>
        cluster.Status.Message?.Contains(text, StringComparison.Ordinal) == true;

    /// <summary>Acts as cert-manager: creates a Secret for each Certificate that has none.</summary>
    internal static async Task IssueAsync(
        ScenarioFixture site, IssuedCertificate authority, CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        try
        {
            while (await timer.WaitForNextTickAsync(cancellationToken))
            {
                foreach (V1Certificate each in await site.Client.ListAsync<V1Certificate>(
                    site.Space, cancellationToken: cancellationToken))
                {
                    if (await site.Client.GetAsync<V1Secret>(
                        each.Spec.SecretName, site.Space, cancellationToken) is null)
                    {
                        await site.Client.CreateAsync(SecretOf(each, authority), cancellationToken);
                    }
                }
            }
        }
        catch (OperationCanceledException)
        {
            // Stopped.
        }
    }

    private static V1Secret SecretOf(V1Certificate asked, IssuedCertificate authority)
    {
        IssuedCertificate leaf = authority.Issue(
            asked.Spec.CommonName!,
            [.. asked.Spec.DnsNames ?? [], .. asked.Spec.IpAddresses ?? []],
            DateTimeOffset.UtcNow,
            TimeSpan.FromHours(1),
            RandomNumberGenerator.GetBytes(16));
        return new V1Secret
        {
            Metadata = new V1ObjectMeta { Name = asked.Spec.SecretName, NamespaceProperty = asked.Namespace() },
            Type = "kubernetes.io/tls",
            Data = new Dictionary<string, byte[]>
            {
                ["tls.crt"] = Encoding.UTF8.GetBytes(leaf.Certificate),
                ["tls.key"] = Encoding.UTF8.GetBytes(leaf.Key),
                ["ca.crt"] = Encoding.UTF8.GetBytes(authority.Certificate),
            },
        };
    }
}
