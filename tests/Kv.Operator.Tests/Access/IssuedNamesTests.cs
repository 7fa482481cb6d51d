using System.Security.Cryptography.X509Certificates;
using System.Text;
using k8s.Models;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Access;

[Quick]
public sealed class IssuedNamesTests : IDisposable
{
    private const string Secret = "demo-client-tls";

    private readonly MemoryApi _api = new(new CallFaultInjector(), TimeProvider.System);

    public void Dispose() => _api.Dispose();

    [Theory]
    [InlineData(null, null, "", "demo member")] // a new cluster
    [InlineData("demo member", null, "common name demo member not allowed by this role", "demo-member")]
    [InlineData("demo member", null, "permission denied", "demo member")]
    [InlineData("demo member", "demo member", "common name demo member not allowed by this role", "demo member")]
    [InlineData(null, "demo member", "", "demo member")] // a deleted cluster is applied again
    [InlineData(null, "demo-member", "", "demo-member")]
    [InlineData("demo-member", "demo member", "", "demo-member")] // the owner edited the Certificate
    public async Task Cert_manager_is_asked_for_a_host_name_only_if_the_issuer_has_always_refused_the_usual_name(
        string? asked, string? issued, string refusal, string expected)
    {
        ClusterLayout layout = Layout(new TlsSpec
        {
            Client = new() { Issuer = CertificateIssuer.CertManager, IssuerRef = new() { Name = "vault" } },
        });
        if (asked is not null)
        {
            _api.Add(new V1Certificate
            {
                Metadata = layout.OwnedMetadata(Secret),
                Spec = new() { CommonName = asked },
                Status = new() { Conditions = [new() { Type = "Issuing", Status = "False", Message = refusal }] },
            });
        }

        if (issued is not null)
        {
            TestCertificate leaf = new TestAuthority().Issue(issued);
            byte[] pem = Encoding.UTF8.GetBytes(leaf.ChainPem);
            _api.Add(new V1Secret
            {
                Metadata = new() { Name = Secret, NamespaceProperty = "default" },
                Data = new Dictionary<string, byte[]>
                {
                    ["ca.crt"] = pem,
                    ["tls.crt"] = pem,
                    ["tls.key"] = Encoding.UTF8.GetBytes(leaf.KeyPem),
                },
            });
        }

        Exception? fault = await Record.ExceptionAsync(() => PrepareAsync(layout));

        Assert.Equal(issued is null ? typeof(CertificatePendingException) : null, fault?.GetType());
        Assert.Equal([expected, "demo user"], _api.All<V1Certificate>().Select(each => each.Spec.CommonName));
    }

    [Fact]
    public async Task The_operator_keeps_its_common_names_and_admits_peers_through_an_Istio_sidecar()
    {
        await PrepareAsync(Layout(new TlsSpec { Client = new(), Peer = new() }));

        using X509Certificate2 peer = Read("demo-peer-tls"), member = Read(Secret), user = Read("demo-user-tls");
        Assert.Equal(["CN=demo peer", "CN=demo member", "CN=demo user"], [peer.Subject, member.Subject, user.Subject]);
        Assert.True(peer.MatchesHostname("127.0.0.6"));
    }

    private X509Certificate2 Read(string name) => X509Certificate2.CreateFromPem(
        Encoding.UTF8.GetString(_api.All<V1Secret>().Single(each => each.Name() == name).Data!["tls.crt"]));

    private Task<ClusterCertificates> PrepareAsync(ClusterLayout layout) =>
        new CertificateManager(_api, TimeProvider.System).PrepareAsync(layout, mayChange: true, CancellationToken.None);

    private static ClusterLayout Layout(TlsSpec tls) => new(
        new V1KvCluster
        {
            Metadata = new() { Name = "demo", NamespaceProperty = "default", Uid = "u-1" },
            Spec = new KvClusterSpec { Tls = Ports.Only(tls) },
        },
        new OperatorDefaults());
}
