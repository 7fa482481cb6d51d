using System.Security.Cryptography.X509Certificates;
using System.Text;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Access;

[Quick]
public sealed class TrustTests : IDisposable
{
    private readonly ManualTime _clock = new(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly CallFaultInjector _faults = new();
    private readonly MemoryApi _api;
    private readonly CertificateManager _trust;

    public TrustTests()
    {
        _api = new MemoryApi(_faults, _clock);
        _trust = new CertificateManager(_api, _clock);
    }

    public void Dispose() => _api.Dispose();

    [Fact]
    public async Task Without_TLS_no_Secrets_are_created()
    {
        Assert.Null(await PrepareAsync(Layout(tls: null)));

        Assert.Empty(_api.All<V1Secret>());
    }

    [Fact]
    public async Task The_server_certificate_covers_loopback_and_the_addresses_of_the_Service()
    {
        ClusterLayout layout = Layout(new TlsSpec { Client = new ClientTlsSpec() });
        await PrepareAsync(layout);
        _api.Add(new V1Service
        {
            Metadata = layout.OwnedMetadata(layout.ClientService),
            Spec = new() { ClusterIP = "10.96.0.7" },
            Status = new() { LoadBalancer = new() { Ingress = [new() { Hostname = "lb.example" }] } },
        });

        using var leaf = X509Certificate2.CreateFromPem((await PrepareAsync(layout))!.Certificate);

        Assert.All(["127.0.0.1", "::1", "10.96.0.7", "lb.example"], name => Assert.True(leaf.MatchesHostname(name)));
    }

    [Fact]
    public async Task A_rotation_of_the_authority_shows_its_steps()
    {
        using var harness = new Harness(replicas: 1, new TlsSpec { Client = new ClientTlsSpec() });
        await harness.SettleAsync();

        harness.Change(cluster => cluster.SetAnnotation(Names.RotateAuthority, "1"));
        await harness.StepAsync();
        Assert.Contains("step 1 of 2", harness.Cluster!.Status.AuthorityRotation, StringComparison.Ordinal);
        await harness.SettleAsync();

        Assert.Null(harness.Cluster.Status.AuthorityRotation);
        Assert.Null(harness.Cluster.Status.AuthorityRotationOverride);
        Assert.Equal(3, harness.Events.Count(line => line.Contains(" RotateAuthority ", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task The_CA_and_leaf_certificates_for_all_names_are_created_once()
    {
        ClusterLayout layout = Layout(new TlsSpec
        {
            Client = new ClientTlsSpec { ExtraNames = ["kv.example", "10.1.2.3"] },
            Peer = new PeerTlsSpec(),
        });

        TlsCredentials? first = await PrepareAsync(layout);
        TlsCredentials? again = await PrepareAsync(layout);

        Assert.Equal(first, again);
        Assert.Equal(
            [
                "demo-ca", "demo-client-tls", "demo-operator-login", "demo-peer-tls", "demo-snapshot-login",
                "demo-user-tls",
            ],
            _api.All<V1Secret>().Select(secret => secret.Name()));
        using var leaf = X509Certificate2.CreateFromPem(first!.Certificate, first.Key);
        Assert.All(
            ["kv.example", "10.1.2.3", "demo.default.svc", "demo-7.demo-peers.default.svc.cluster.local", "localhost"],
            name => Assert.True(leaf.MatchesHostname(name), name));
        Assert.False(leaf.MatchesHostname("other.example"));
        Assert.True(IsTrusted(first.Authorities, first.Certificate));
        V1Secret mounted = _api.All<V1Secret>().Single(secret => secret.Name() == "demo-client-tls");
        Assert.Equal(["ca.crt", "tls.crt", "tls.key"], mounted.Data!.Keys.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_missing_Secret_of_the_operator_user_is_reported_and_the_cluster_can_still_be_observed()
    {
        TestCertificate server = new TestAuthority().Issue("server", new());
        TestCertificate own = new TestAuthority().Issue("op", new());
        _api.Add(SecretOf("mine", server.ChainPem, server.KeyPem));
        ClusterLayout layout = Layout(new TlsSpec
        {
            Client = new ClientTlsSpec { Issuer = CertificateIssuer.Secret, SecretName = "mine", OperatorUser = "op" },
        });

        var missing = await Assert.ThrowsAsync<BlockedException>(() => PrepareAsync(layout));
        ClusterCertificates meanwhile = await _trust.PrepareAsync(layout, mayChange: false, CancellationToken.None);
        _api.Add(SecretOf("demo-user-op-tls", own.ChainPem, own.KeyPem));

        Assert.Equal("The Secret demo-user-op-tls does not exist.", missing.Message);
        Assert.Equal(server.ChainPem, meanwhile.Trust!.Certificate);
        Assert.Equal(own.ChainPem, (await PrepareAsync(layout))!.Certificate);
    }

    [Fact]
    public async Task Leaf_certificates_are_renewed_at_two_thirds_of_their_lifetime()
    {
        ClusterLayout layout = Layout(new TlsSpec { Client = new ClientTlsSpec() });
        TlsCredentials? first = await PrepareAsync(layout);

        _clock.Advance((AuthorityPlan.LeafLife * 2 / 3) - TimeSpan.FromHours(1));
        TlsCredentials? early = await PrepareAsync(layout);
        _clock.Advance(TimeSpan.FromHours(2));
        TlsCredentials? late = await PrepareAsync(layout);

        Assert.Equal(first, early);
        Assert.NotEqual(first!.Certificate, late!.Certificate);
        Assert.Equal(first.Authorities, late.Authorities);
    }

    /// <summary>Members with certificates from consecutive rotation steps must always trust each other.</summary>
    [Fact]
    public async Task CA_rotation_never_breaks_trust_between_members()
    {
        ClusterLayout layout = Layout(new TlsSpec { Client = new() { RequireClientCertificate = false } });
        TlsCredentials? before = await PrepareAsync(layout);
        TlsCredentials first = before!;
        layout.Cluster.SetAnnotation(Names.RotateAuthority, "2026-01");

        var seen = new HashSet<string> { first.Authorities };
        for (int minute = 0; minute < 30; minute++)
        {
            TlsCredentials now = (await PrepareAsync(layout))!;
            Assert.True(IsTrusted(now.Authorities, before!.Certificate));
            Assert.True(IsTrusted(before.Authorities, now.Certificate));
            seen.Add(now.Authorities);
            before = now;
            _clock.Advance(TimeSpan.FromMinutes(1));
        }

        Assert.False(IsTrusted(before!.Authorities, first.Certificate));
        Assert.Equal(4, seen.Count); // A, AB, BA, B
        Assert.Equal(before, await PrepareAsync(layout)); // one request causes only one rotation
    }

    [Theory]
    [InlineData("demo-peer-tls")]
    [InlineData("demo-user-app-tls")]
    public async Task A_new_CA_is_not_used_until_every_Secret_trusts_it(string stuck)
    {
        ClusterLayout layout = Layout(new TlsSpec { Client = new() { Users = ["app"] }, Peer = new PeerTlsSpec() });
        await PrepareAsync(layout);
        layout.Cluster.SetAnnotation(Names.RotateAuthority, "2026-01");
        _faults.Forbid = call => call is { IsWrite: true, After: V1Secret secret } && secret.Name() == stuck;
        for (int minute = 0; minute < 20; minute++)
        {
            await Assert.ThrowsAsync<KubernetesException>(() => PrepareAsync(layout));
            _clock.Advance(TimeSpan.FromMinutes(1));
        }

        Assert.Contains("next-tls.crt", _api.All<V1Secret>().Single(each => each.Name() == "demo-ca").Data!.Keys);
        _faults.Forbid = null;
        await PrepareAsync(layout);
        _clock.Advance(AuthorityPlan.DefaultSettling - TimeSpan.FromMinutes(1));
        await PrepareAsync(layout);
        Assert.Contains("next-tls.crt", _api.All<V1Secret>().Single(each => each.Name() == "demo-ca").Data!.Keys);
    }

    [Fact]
    public async Task A_named_Secret_must_hold_the_key_of_its_certificate()
    {
        var authority = new TestAuthority();
        _api.Add(SecretOf("mine", authority.Issue("one", new()).ChainPem, authority.Issue("other", new()).KeyPem));

        var refused = await Assert.ThrowsAsync<BlockedException>(() => PrepareAsync(Layout(new TlsSpec
        {
            Client = new ClientTlsSpec { Issuer = CertificateIssuer.Secret, SecretName = "mine" },
        })));

        Assert.Equal("tls.key in the Secret mine does not match tls.crt.", refused.Message);
    }

    [Fact]
    public async Task Secrets_of_others_are_never_written()
    {
        _api.Add(new V1Secret { Metadata = new() { Name = "demo-ca", NamespaceProperty = "default" } });

        var refused = await Assert.ThrowsAsync<BlockedException>(
            () => PrepareAsync(Layout(new TlsSpec { Client = new ClientTlsSpec() })));

        Assert.Contains("demo-ca", refused.Message, StringComparison.Ordinal);
        Assert.Null(_api.All<V1Secret>().Single().Data);
    }

    [Fact]
    public async Task A_named_Secret_must_have_its_keys()
    {
        ClusterLayout layout = Layout(new TlsSpec
        {
            Client = new ClientTlsSpec { Issuer = CertificateIssuer.Secret, SecretName = "mine" },
        });

        var absent = await Assert.ThrowsAsync<BlockedException>(() => PrepareAsync(layout));
        Assert.Contains("does not exist", absent.Message, StringComparison.Ordinal);

        _api.Add(new V1Secret
        {
            Metadata = new() { Name = "mine", NamespaceProperty = "default" },
            Data = new Dictionary<string, byte[]> { ["tls.crt"] = [1], ["tls.key"] = [1] },
        });
        var partial = await Assert.ThrowsAsync<BlockedException>(() => PrepareAsync(layout));
        Assert.Contains("ca.crt", partial.Message, StringComparison.Ordinal);
    }

    /// <summary>The expiry is reported for every issuer, so that an alert fires if a certificate is not renewed.
    /// </summary>
    [Fact]
    public async Task The_earliest_certificate_expiry_is_reported()
    {
        Assert.Null((await LookAsync(Layout(tls: null))).EndsAt);
        DateTimeOffset whole = _clock.GetUtcNow() + AuthorityPlan.LeafLife;
        Assert.Equal(whole, (await LookAsync(Layout(new TlsSpec { Peer = new PeerTlsSpec() }))).EndsAt);

        TestCertificate mine = new TestAuthority().Issue("peer", new() { End = TimeSpan.FromHours(12) });
        _clock.Advance(mine.Certificate.NotBefore.ToUniversalTime() - _clock.GetUtcNow());
        _api.Add(SecretOf("mine", mine.ChainPem, mine.KeyPem));
        ClusterCertificates both = await LookAsync(Layout(new TlsSpec
        {
            Client = new ClientTlsSpec(),
            Peer = new PeerTlsSpec { Issuer = CertificateIssuer.Secret, SecretName = "mine" },
        }));

        Assert.Equal(new DateTimeOffset(mine.Certificate.NotAfter.ToUniversalTime()), both.EndsAt);
        Assert.NotNull(both.Trust);

        // A short-lived certificate is late only in the last quarter of its life.
        Assert.Equal(both.EndsAt - ((mine.Certificate.NotAfter - mine.Certificate.NotBefore) / 4), both.LateAt);
    }

    [Fact]
    public async Task A_named_Secret_must_hold_a_certificate()
    {
        _api.Add(SecretOf("mine", "no certificate", "no key"));

        var refused = await Assert.ThrowsAsync<BlockedException>(() => PrepareAsync(Layout(new TlsSpec
        {
            Peer = new PeerTlsSpec { Issuer = CertificateIssuer.Secret, SecretName = "mine" },
        })));

        Assert.Equal("tls.crt in the Secret mine is not a valid certificate.", refused.Message);
    }

    private static V1Secret SecretOf(string name, string certificate, string key) => new()
    {
        Metadata = new() { Name = name, NamespaceProperty = "default" },
        Data = new Dictionary<string, byte[]>
        {
            ["tls.crt"] = Encoding.UTF8.GetBytes(certificate),
            ["tls.key"] = Encoding.UTF8.GetBytes(key),
            ["ca.crt"] = Encoding.UTF8.GetBytes(certificate),
        },
    };

    private async Task<TlsCredentials?> PrepareAsync(ClusterLayout layout) => (await LookAsync(layout)).Trust;

    private Task<ClusterCertificates> LookAsync(ClusterLayout layout) =>
        _trust.PrepareAsync(layout, mayChange: true, CancellationToken.None);

    private static ClusterLayout Layout(TlsSpec? tls) => new(
        new V1KvCluster
        {
            Metadata = new() { Name = "demo", NamespaceProperty = "default", Uid = "u-1" },
            Spec = new KvClusterSpec { Tls = Ports.Only(tls) },
        },
        new OperatorDefaults());

    private bool IsTrusted(string authorities, string certificate)
    {
        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.VerificationTime = _clock.GetUtcNow().UtcDateTime;
        chain.ChainPolicy.CustomTrustStore.ImportFromPem(authorities);
        using var leaf = X509Certificate2.CreateFromPem(certificate);
        return chain.Build(leaf);
    }
}
