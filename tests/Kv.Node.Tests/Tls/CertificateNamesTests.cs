using System.Formats.Asn1;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Kv.Client.Tls;
using Kv.Testing;

namespace Kv.Node.Tests.Tls;

public sealed class CertificateNamesTests
{
    private static readonly TestAuthority Authority = new();

    [Theory]
    [InlineData("CN=alice", "alice")]
    [InlineData("CN=Jürgen Groß, O=etcd", "Jürgen Groß")]
    [InlineData("O=root", "")] // the organization must never be used as the user name
    [InlineData("OU=root, O=root, emailAddress=root@example.com", "")]
    [InlineData("CN=\"a,b\"", "a,b")]
    public void The_common_name_is_read_from_the_subject(string subject, string expected) =>
        Assert.Equal(expected, CertificateNames.CommonName(Authority.Issue(subject).Certificate));

    [Fact]
    public void A_common_name_in_a_multi_valued_RDN_is_found()
    {
        var subject = new AsnWriter(AsnEncodingRules.DER);
        using (subject.PushSequence())
        using (subject.PushSetOf())
        {
            Write("2.5.4.11", "x");
            Write("2.5.4.3", "both");
        }

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(
            new X500DistinguishedName(subject.Encode()), key, HashAlgorithmName.SHA256);
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        using X509Certificate2 certificate = request.CreateSelfSigned(now, now.AddDays(1));
        Assert.Equal("both", CertificateNames.CommonName(certificate));

        void Write(string id, string text)
        {
            using (subject.PushSequence())
            {
                subject.WriteObjectIdentifier(id);
                subject.WriteCharacterString(UniversalTagNumber.UTF8String, text);
            }
        }
    }

    /// <summary>A name that the verifier accepts must also be read, because it decides who the caller is.</summary>
    [Theory]
    [InlineData(UniversalTagNumber.PrintableString, "*.etcd.example", "*.etcd.example")]
    [InlineData(UniversalTagNumber.PrintableString, "R&D", "R&D")]
    [InlineData(UniversalTagNumber.PrintableString, "a_b", null)]
    [InlineData(UniversalTagNumber.IA5String, "a_b", "a_b")]
    [InlineData(UniversalTagNumber.NumericString, "1 2", "1 2")]
    [InlineData(UniversalTagNumber.T61String, "J\u00fcrgen", "J\u00fcrgen")]
    [InlineData(UniversalTagNumber.T61String, "J\u00c3\u00bcrgen", "J\u00fcrgen")]
    [InlineData(UniversalTagNumber.BMPString, "\0a\u0001\0", "a\u0100")]
    [InlineData(UniversalTagNumber.BMPString, "\0a\0\0", "a")]
    [InlineData(UniversalTagNumber.BMPString, "\0a\u00fd\u00d0", null)]
    public void The_verifier_accepts_exactly_the_common_names_that_can_be_read(
        UniversalTagNumber type, string latin1Bytes, string? expected)
    {
        var subject = new AsnWriter(AsnEncodingRules.DER);
        using (subject.PushSequence())
        using (subject.PushSetOf())
        using (subject.PushSequence())
        {
            subject.WriteObjectIdentifier("2.5.4.3");
            subject.WriteEncodedValue([(byte)type, (byte)latin1Bytes.Length, .. Encoding.Latin1.GetBytes(latin1Bytes)]);
        }

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(
            new X500DistinguishedName(subject.Encode()), key, HashAlgorithmName.SHA256);
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        using X509Certificate2 certificate = request.CreateSelfSigned(now, now.AddDays(1));

        Assert.Equal(expected ?? "", CertificateNames.CommonName(certificate));
        Assert.Equal(expected is null, new ParsedCertificate(certificate).Defect is not null);
    }

    [Fact]
    public void The_last_of_several_common_names_wins_as_in_Go()
    {
        // X.500 text lists names in reverse order, so "a" is the last CN in the certificate.
        Assert.Equal("a", CertificateNames.CommonName(Authority.Issue("CN=a, CN=b").Certificate));
    }

    [Theory]
    [InlineData("a.example.com", true)]
    [InlineData("A.EXAMPLE.com.", true)]
    [InlineData("b.example.com", false)]
    [InlineData("x.wild.example.com", true)]
    [InlineData("x.y.wild.example.com", false)]
    [InlineData("wild.example.com", false)]
    [InlineData(".wild.example.com", false)]
    [InlineData("*.wild.example.com", true)]
    [InlineData("127.0.0.1", true)]
    [InlineData("127.0.0.2", false)]
    [InlineData("::ffff:127.0.0.1", true)]
    [InlineData("dot.example.com", false)] // the certificate has this name with a final dot
    [InlineData("dot.example.com.", true)]
    [InlineData("::1", true)]
    [InlineData("[::1]", true)]
    [InlineData("alice", false)] // the common name does not count as a host
    [InlineData("", false)]
    [InlineData(".", false)]
    public void Hosts_are_matched_against_the_SANs(string host, bool expected)
    {
        var options = new TestCertificateOptions
        {
            Hosts = ["a.example.com", "*.wild.example.com", "dot.example.com.", "127.0.0.1", "::1"],
        };

        Assert.Equal(expected, CertificateNames.MatchesHost(Authority.Issue("alice", options).Certificate, host));
    }

    [Fact]
    public void Missing_SANs_yield_empty_lists()
    {
        Assert.Empty(CertificateNames.DnsNames(Authority.Issue("alice").Certificate));
        Assert.Empty(CertificateNames.Addresses(Authority.Issue("alice").Certificate));
        Assert.Equal(
            [IPAddress.Loopback],
            CertificateNames.Addresses(
                Authority.Issue("alice", new TestCertificateOptions { Hosts = ["127.0.0.1"] }).Certificate));
    }
}
