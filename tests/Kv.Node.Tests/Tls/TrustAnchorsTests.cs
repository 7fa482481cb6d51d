using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;
using Kv.Testing;

namespace Kv.Node.Tests.Tls;

/// <summary>Tests that certificate chains are validated as Go validates them.</summary>
public sealed class TrustAnchorsTests
{
    private const string Unknown = "x509: certificate signed by unknown authority";

    private static readonly TestAuthority Root = new("root");
    private static readonly TestAuthority Inter = new("inter", Root);
    private static readonly TestAuthority Twin = new("root");

    [Fact]
    public void A_certificate_that_chains_to_an_anchor_is_trusted()
    {
        Assert.Null(Judge(Root.Issue("leaf"), [Root]));
        Assert.Null(Judge(Root.Issue("leaf", new TestCertificateOptions { IsRsa = true }), [Twin, Root]));
        Assert.Null(Judge(Inter.Issue("leaf"), [Root], sent: [Inter]));
        Assert.Null(Judge(Inter.Issue("leaf"), [Root, Inter]));
    }

    [Fact]
    public void An_anchor_may_be_an_intermediate_authority_or_the_certificate_itself()
    {
        TestCertificate leaf = Inter.Issue("leaf");

        Assert.Null(Judge(leaf, [Inter]));
        Assert.Null(Judge(leaf, [Inter], sent: [Inter, Root]));
        Assert.Null(Judge(leaf.Certificate, [leaf.Certificate], []));
    }

    [Fact]
    public void An_anchor_is_found_if_the_peer_sends_another_issue_of_it()
    {
        using ECDsa key = Inter.Certificate.GetECDsaPrivateKey()!;
        var request = new CertificateRequest(Inter.Certificate.SubjectName, key, HashAlgorithmName.SHA256);
        foreach (X509Extension extension in Inter.Certificate.Extensions)
            request.CertificateExtensions.Add(extension);
        using X509Certificate2 again =
            request.Create(Root.Certificate, Root.Certificate.NotBefore, Root.Certificate.NotAfter, [1]);

        Assert.Null(Judge(Inter.Issue("leaf").Certificate, [Inter.Certificate], [again]));
        Assert.Null(Judge(Inter.Issue("leaf").Certificate, [again], [Inter.Certificate]));
    }

    /// <summary>Test certificates have no authority key ID, so these look self-signed.</summary>
    [Fact]
    public void A_certificate_may_have_the_subject_of_its_authority()
    {
        var over = new TestCertificateOptions { End = TimeSpan.FromMinutes(-1) };
        var past = new TestAuthority("root", over with { IsAuthority = true }, issuer: null);
        var plain = new TestAuthority("root", new TestCertificateOptions(), issuer: null);

        Assert.Null(Judge(Root.Issue("root"), [Root]));
        Assert.Null(Judge(Root.Issue("root"), [Twin, Root]));
        Assert.Null(Judge(Inter.Issue("inter"), [Inter]));
        Assert.NotNull(Judge(Root.Issue("root"), [Twin]));
        Assert.NotNull(Judge(Twin.Certificate, [Root.Certificate], []));
        Assert.NotNull(Judge(Root.Issue("root", new() { IsForged = true }), [Root]));
        Assert.NotNull(Judge(Root.Issue("root", over), [Root]));
        Assert.NotNull(Judge(Root.Issue("root", new() { Uses = [TestAuthority.ServerUse] }), [Root]));
        Assert.NotNull(Judge(past.Issue("root"), [past]));
        Assert.NotNull(Judge(plain.Issue("root"), [plain]));
    }

    [Fact]
    public void A_certificate_without_a_chain_to_an_anchor_is_rejected()
    {
        Assert.Equal(Unknown, Judge(Root.Issue("leaf"), [Twin]));
        Assert.Equal(Unknown, Judge(Root.Issue("leaf"), []));
        Assert.Equal(Unknown, Judge(Inter.Issue("leaf"), [Root])); // the intermediate is missing
        Assert.Equal(Unknown, Judge(Inter.Issue("leaf"), [Twin], sent: [Inter, Root]));
        Assert.Equal(Unknown, Judge(Root.Issue("leaf").Certificate, [Inter.Certificate], [Root.Certificate]));
    }

    [Fact]
    public void A_forged_certificate_is_rejected()
    {
        var forged = new TestCertificateOptions { IsForged = true };

        Assert.Equal(Unknown, Judge(Root.Issue("leaf", forged), [Root]));
        Assert.Equal(Unknown, Judge(Inter.Issue("leaf", forged), [Inter]));
        Assert.Equal(Unknown, Judge(Inter.Issue("leaf", forged), [Root], sent: [Inter]));

        // This time the intermediate certificate is forged.
        var authority = new TestAuthority("inter", forged with { IsAuthority = true }, Root);
        Assert.Equal(Unknown, Judge(authority.Issue("leaf"), [Root], sent: [authority]));
    }

    [Fact]
    public void An_expired_or_not_yet_valid_certificate_is_rejected()
    {
        const string Fault = "x509: certificate has expired or is not yet valid";
        var over = new TestCertificateOptions { End = TimeSpan.FromMinutes(-1) };
        var early = new TestCertificateOptions { From = TimeSpan.FromMinutes(30) };

        Assert.Equal(Fault, Judge(Root.Issue("leaf", over), [Root]));
        Assert.Equal(Fault, Judge(Root.Issue("leaf", early), [Root]));
        Assert.Equal(Fault, Judge(Inter.Issue("leaf", over), [Inter]));

        var past = new TestAuthority("past", over with { IsAuthority = true }, issuer: null);
        Assert.Equal(Fault, Judge(past.Issue("leaf"), [past]));
        var pastInter = new TestAuthority("past", over with { IsAuthority = true }, Root);
        Assert.Equal(Fault, Judge(pastInter.Issue("leaf"), [pastInter]));
        TestCertificate itself = Inter.Issue("leaf", over);
        Assert.Equal(Fault, Judge(itself.Certificate, [itself.Certificate], []));
    }

    [Fact]
    public void Extended_key_usage_is_enforced()
    {
        const string Fault = "x509: certificate specifies an incompatible key usage";
        TestCertificate server = Root.Issue("leaf", new TestCertificateOptions { Uses = [TestAuthority.ServerUse] });
        TestCertificate client = Root.Issue("leaf", new TestCertificateOptions { Uses = [TestAuthority.ClientUse] });
        TestCertificate any = Root.Issue("leaf", new TestCertificateOptions { Uses = ["2.5.29.37.0"] });

        Assert.Equal(Fault, Judge(server, [Root], CertificateUse.Calling));
        Assert.Null(Judge(server, [Root], CertificateUse.Serving));
        Assert.Null(Judge(client, [Root], CertificateUse.Calling));
        Assert.Equal(Fault, Judge(client, [Root], CertificateUse.Serving));
        Assert.Null(Judge(any, [Root], CertificateUse.Calling));

        var serversOnly = new TestCertificateOptions { IsAuthority = true, Uses = [TestAuthority.ServerUse] };
        var authority = new TestAuthority("servers", serversOnly, Root);
        Assert.Equal(Fault, Judge(authority.Issue("leaf"), [Root], CertificateUse.Calling, [authority]));
    }

    /// <summary>Otherwise the holder of any certificate could issue more certificates.</summary>
    [Theory]
    [InlineData(false, true, true)]
    [InlineData(true, false, true)]
    [InlineData(true, true, false)]
    public void Only_an_authority_can_issue(bool isAuthority, bool hasConstraints, bool maySign)
    {
        var options = new TestCertificateOptions
        {
            IsAuthority = isAuthority,
            HasConstraints = hasConstraints,
            MaySign = maySign,
        };
        var client = new TestAuthority("client", options, Root);

        Assert.NotNull(Judge(client.Issue("leaf"), [Root], sent: [client]));
        Assert.Null(Judge(client.Certificate, [Root.Certificate], []));
    }

    [Fact]
    public void Validation_uses_the_presented_certificate_and_not_a_stale_chain()
    {
        using var chain = new X509Chain { ChainPolicy = ChainPolicies.TrustingNothing() };
        chain.ChainPolicy.CustomTrustStore.Add(Root.Certificate);
        Assert.True(chain.Build(Root.Issue("good").Certificate));

        Assert.Equal(
            Unknown,
            AnchorsOf([Root.Certificate]).FindFault(Twin.Issue("bad").Certificate, chain, CertificateUse.Calling));
    }

    private static string? Judge(
        TestCertificate certificate,
        TestAuthority[] anchors,
        CertificateUse use = CertificateUse.Calling,
        TestAuthority[]? sent = null) =>
        Judge(
            certificate.Certificate,
            [.. anchors.Select(each => each.Certificate)],
            [.. (sent ?? []).Select(each => each.Certificate)],
            use);

    private static string? Judge(
        X509Certificate2 certificate,
        X509Certificate2[] anchors,
        X509Certificate2[] sent,
        CertificateUse use = CertificateUse.Calling)
    {
        TrustAnchors trusted = AnchorsOf(anchors);
        using var chain = new X509Chain { ChainPolicy = ChainPolicies.TrustingNothing() };
        chain.ChainPolicy.ExtraStore.AddRange(sent);
        chain.Build(certificate);
        return trusted.FindFault(certificate, chain, use);
    }

    private static TrustAnchors AnchorsOf(X509Certificate2[] anchors) =>
        TrustAnchors.FromPem(string.Join('\n', anchors.Select(each => each.ExportCertificatePem())));
}
