using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Text;
using Kv.Client.Tls;
using Kv.Server.Crypto;
using Kv.Server.Tls;
using Kv.Testing.Certificates;

namespace Kv.Node.Tests.Tls;

/// <summary>Tests to which certificates an entry of a revocation list applies. Each CA counts its serial numbers from
/// 1, so that all certificates have the same number unless a test changes it.</summary>
public sealed class RevocationTests
{
    private const string Revoked = "certificate serial 01 revoked";

    private static readonly CertificateDraft Root = CertificateDraft.Root("root", DraftKey.P256());
    private static readonly CertificateDraft Upper = Root.Issue("upper", DraftKey.P256()).AsAuthority();
    private static readonly CertificateDraft Issuing = Upper.Issue("issuing", DraftKey.P256()).AsAuthority();
    private static readonly CertificateDraft Leaf = Issuing.Issue("leaf", DraftKey.P256());

    [Fact]
    public void An_entry_applies_only_to_a_certificate_of_the_issuer_of_its_list()
    {
        byte[] list = ListOf("issuing");

        Assert.EndsWith(Revoked, Judge(list, [Leaf], [Issuing, Upper, Root]));
        Assert.Null(Judge(list, [Leaf with { Serial = 2 }], [Issuing, Upper, Root]));
        Assert.Null(Judge(list, [Leaf with { Serial = 2 }, Issuing, Upper, Root], [Root]));
        Assert.Null(Judge(ListOf("another"), [Leaf, Issuing, Upper], [Root]));
    }

    [Fact]
    public void A_root_is_not_revoked_with_a_certificate_that_got_its_serial_number()
    {
        CertificateDraft first = Root.Issue("leaf", Leaf.Key);

        Assert.EndsWith(Revoked, Judge(ListOf("root"), [first], [Root]));
        Assert.Null(Judge(ListOf("root"), [first with { Serial = 2 }], [Root]));
        Assert.Null(Judge(ListOf("root"), [first with { Serial = 2 }, Root], [Root]));
    }

    [Theory]
    [InlineData(CertificateUse.Calling)]
    [InlineData(CertificateUse.Serving)]
    public void A_revoked_intermediate_CA_is_not_trusted_even_in_the_bundle(CertificateUse use)
    {
        Assert.EndsWith(Revoked, Judge(ListOf("upper"), [Leaf, Issuing, Upper], [Root], use));
        Assert.EndsWith(Revoked, Judge(ListOf("upper"), [Leaf], [Issuing], use));
        Assert.EndsWith(Revoked, Judge(ListOf("root"), [Leaf], [Issuing, Upper, Root], use));
    }

    [Fact]
    public void A_renewed_CA_takes_the_place_of_its_revoked_certificate()
    {
        Assert.Null(Judge(ListOf("upper"), [Leaf], [Issuing, Issuing with { Serial = 2 }]));
        Assert.Null(Judge(ListOf("root"), [Leaf], [Issuing, Upper, Upper with { Serial = 2 }, Root]));
    }

    [Fact]
    public void A_caller_must_not_send_a_revoked_certificate_that_no_path_needs()
    {
        CertificateDraft[] sent = [Leaf, Issuing];
        CertificateDraft[] trusted = [Issuing with { Serial = 2 }];

        Assert.EndsWith(Revoked, Judge(ListOf("upper"), sent, trusted, CertificateUse.Calling));
        Assert.Null(Judge(ListOf("upper"), sent, trusted, CertificateUse.Serving));
    }

    [Fact]
    public void A_list_may_spell_the_name_of_its_issuer_differently()
    {
        byte[] email = Der.Sequence(Der.Id("1.2.840.113549.1.9.1"), Der.Text(UniversalTagNumber.IA5String, "a@test"));
        byte[] common = Der.Sequence(Der.Id("2.5.4.3"), Der.Text(UniversalTagNumber.PrintableString, "Issuing"));

        Assert.EndsWith(Revoked, Judge(ListOf(Der.Sequence(Der.Set(email), Der.Set(common))), [Leaf], [Issuing]));
    }

    [Fact]
    public void An_entry_of_an_indirect_list_applies_to_the_CA_that_it_names()
    {
        var names = DraftExtension.SubjectNames("DNS:test", "dirName:issuing");
        byte[] extension = (names with { Id = "2.5.29.29", IsCritical = true }).Encode();
        byte[] list = ListOf(CertificateDraft.EncodeName("upper"), Der.Sequence(extension));

        Assert.EndsWith(Revoked, Judge(list, [Leaf], [Issuing with { Serial = 2 }]));
        Assert.Null(Judge(list, [Leaf with { Serial = 2 }], [Issuing]));
    }

    [Fact]
    public void A_revoked_user_loses_the_certificates_that_were_valid_at_that_time_unless_they_are_spared()
    {
        using var leaf = Leaf.Load();
        var validFrom = new DateTimeOffset(leaf.NotBefore.ToUniversalTime());
        string? JudgeWith(string user, DateTimeOffset time, params string[] spared) => Judge(
            WithBlock(RevokedUsers.Write("00", [(UserSerials.TagOfUser(leaf.IssuerName, user), time)], spared)),
            [Leaf],
            [Issuing]);

        Assert.EndsWith(Revoked, JudgeWith("leaf", validFrom));
        Assert.Null(JudgeWith("leaf", validFrom.AddSeconds(-1)));
        Assert.Null(JudgeWith("leaf", validFrom, spared: "01"));
        Assert.Null(JudgeWith("another", validFrom));
    }

    [Fact]
    public void A_damaged_block_of_revoked_users_makes_the_file_invalid() => Assert.Throws<TlsFileException>(
        () => Judge(WithBlock(PemEncoding.WriteString(RevokedUsers.Label, [1, 2, 3])), [Leaf], [Issuing]));

    private static byte[] WithBlock(string pem) =>
        Encoding.ASCII.GetBytes($"{PemEncoding.WriteString("X509 CRL", ListOf("another"))}\n{pem}");

    private static byte[] ListOf(string issuer) => ListOf(CertificateDraft.EncodeName(issuer));

    /// <summary>Creates a list that revokes the serial number 1.</summary>
    private static byte[] ListOf(byte[] issuer, byte[]? entryExtensions = null)
    {
        byte[] now = Der.Time(TimeProvider.System.GetUtcNow());
        byte[] entries = Der.Sequence(Der.Sequence(Der.Number(1), now, entryExtensions ?? []));
        byte[] body = Der.Sequence(Der.Number(1), Root.Key.AlgorithmOf(Signing.Sha256), issuer, now, entries);
        return CertificateDraft.Sign(body, Root.Key, Signing.Sha256);
    }

    private static string? Judge(
        byte[] list, CertificateDraft[] sent, CertificateDraft[] trusted, CertificateUse use = CertificateUse.Calling)
    {
        var files = new TrustFiles(
            new TrustAnchors([.. trusted.Select(each => each.Load())]),
            RevokedCertificates.Parse([new TlsFile("some.crl", list)]));
        return files.Verify(new PresentedChain(sent.Select(each => each.Load()), []), new VerifyOptions(use)).Fault;
    }
}
