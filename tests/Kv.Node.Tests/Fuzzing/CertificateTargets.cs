using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;
using Kv.Server.Crypto;
using Kv.Server.Tls;
using Kv.Testing;
using Kv.Testing.Certificates;
using static Kv.Testing.Certificates.DraftExtension;

namespace Kv.Node.Tests.Fuzzing;

/// <summary>The certificate verifier, which reads what a stranger sends. A mutation would break a signature and end
/// each search at its first step. So an input has only the signed parts of its certificates, one after the other, and
/// the target signs them. All certificates have the same key. The first is the leaf, and the last is trusted.</summary>
internal static class CertificateTargets
{
    private const string Policy = "1.2.3.1";
    private const string MappedPolicy = "1.2.3.2";

    private static readonly DraftKey Key = DraftKey.P256();
    private static readonly RevokedCertificates Revoked =
        RevokedCertificates.Parse([new TlsFile("some.crl", new TestAuthority().Revoke())]);

    public static FuzzTarget Chains { get; } = new(Examples, Accepts);

    private static IEnumerable<byte[]> Examples()
    {
        var root = CertificateDraft.Root("root", Key);
        CertificateDraft issuer = root.Issue("issuer", Key)
            .With(BasicConstraints(isAuthority: true, pathLength: 1))
            .With(KeyUsage(X509KeyUsageFlags.KeyCertSign))
            .With(SubjectKeyId([1]));
        CertificateDraft leaf = issuer.Issue("leaf", Key)
            .With(Uses(TestAuthority.ClientUse))
            .With(AuthorityKeyId([1]))
            .With(SubjectNames("DNS:*.a.test", "IP:10.0.0.1", "IP:::1", "email:\"a\\b\"@test", "URI:s://u@test:1/%20"));
        DraftExtension constraints = NameConstraints(
            ["DNS:.test", "IP:10.0.0.0/255.128.0.0", "IP:::/::", "email:ab@test", "URI:test"],
            ["DNS:b.b.test", "email:.test", "dirName:a"]);
        CertificateDraft withPolicies = issuer
            .With(Policies(Policy, AnyPolicy))
            .With(PolicyMapping(Policy, MappedPolicy))
            .With(PolicyConstraints(requireAfter: 0, inhibitMappingAfter: 1))
            .With(InhibitAnyPolicy(0));
        CertificateDraft unusedRsa = CertificateDraft.Root("rsa", DraftKey.Rsa(1024)) with { Signer = Key };

        CertificateDraft[][] chains =
        [
            [leaf, issuer, root.With(constraints)],
            [leaf.With(Policies(MappedPolicy)), withPolicies, root with { Version = 1 }],
            [leaf.With(IssuerUrl("urn:a")).With(RevocationListUrl("urn:b")), unusedRsa, issuer],
            [leaf, issuer with { IssuerName = "other" }, issuer.Issue("other", Key).AsAuthority(), issuer, root],
        ];
        return chains.Select(chain => chain.SelectMany(draft => draft.EncodeSignedPart()).ToArray());
    }

    private static bool Accepts(byte[] input)
    {
        List<X509Certificate2> certificates = [];
        try
        {
            return TryLoad(input, certificates) && IsTrusted(certificates);
        }
        finally
        {
            certificates.ForEach(each => each.Dispose());
        }
    }

    // A handshake fails before the verifier runs if the platform cannot parse a certificate.
    private static bool TryLoad(byte[] input, List<X509Certificate2> certificates)
    {
        try
        {
            var signedParts = new AsnReader(input, AsnEncodingRules.DER);
            while (signedParts.HasData)
            {
                byte[] signed = CertificateDraft.Sign(signedParts.ReadEncodedValue().ToArray(), Key, Signing.Sha256);
                certificates.Add(X509CertificateLoader.LoadCertificate(signed));
            }

            return certificates.Count > 1;
        }
        catch (Exception fault) when (fault is AsnContentException or CryptographicException)
        {
            return false;
        }
    }

    private static bool IsTrusted(List<X509Certificate2> certificates)
    {
        (X509Certificate2 leaf, X509Certificate2 anchor) = (certificates[0], certificates[^1]);
        var files = new TrustFiles(new TrustAnchors([anchor]), Revoked);
        var presented = new PresentedChain(certificates[..^1], installed: []);
        ChainVerdict verdict = files.Verify(presented, new VerifyOptions(CertificateUse.Calling));

        // A member reads the names of a refused certificate too, for its log.
        _ = new CertificateRefusedException("refused", leaf);
        _ = CertificateNames.MatchesHost(leaf, "b.a.test");
        if (verdict.Fault is not null)
            return false;

        _ = CertificateNames.CommonName(leaf);
        Assert.Equal(leaf.RawData, verdict.Path[0].Certificate.RawData);
        Assert.Equal(anchor.RawData, verdict.Path[^1].Certificate.RawData);
        foreach ((ParsedCertificate child, ParsedCertificate issuer) in verdict.Path.Zip(verdict.Path.Skip(1)))
            Assert.Equal(child.Certificate.IssuerName.RawData, issuer.Certificate.SubjectName.RawData);

        // Unchanged files must never close a connection that they have accepted.
        Assert.Null(ShownChain.OfRemote(presented, verdict.Path, CertificateUse.Calling).FindFault(files));
        return true;
    }
}
