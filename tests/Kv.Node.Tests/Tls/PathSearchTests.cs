using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;
using Kv.Testing.Certificates;
using static Kv.Testing.Certificates.DraftExtension;

namespace Kv.Node.Tests.Tls;

/// <summary>Tests the verifier's errors and limits. HierarchyTests in Kv.Interop.Tests compares its rules with etcd's.
/// </summary>
public sealed class PathSearchTests
{
    private static readonly CertificateDraft Root = CertificateDraft.Root("root", DraftKey.P256());
    private static readonly CertificateDraft Issuer = Root.Issue("issuer", DraftKey.P256()).AsAuthority();
    private static readonly CertificateDraft Leaf = Issuer.Issue("backup.job", DraftKey.P256());

    [Fact]
    public void A_renewed_CA_is_found_by_its_name_and_key()
    {
        CertificateDraft renewed = Issuer.With(SubjectKeyId([2])) with { Serial = 2 };

        Assert.Null(Judge([Leaf.With(AuthorityKeyId([1]))], renewed));
        Assert.Null(Judge([Leaf.With(AuthoritySerial(CertificateDraft.EncodeName(Root.Name), 1))], renewed));
        Assert.Contains("unknown authority", Judge([Leaf], renewed with { Key = DraftKey.P256() }));
    }

    [Fact]
    public void The_search_goes_on_after_a_dead_end_and_leaves_a_loop()
    {
        var old = CertificateDraft.Root("old", DraftKey.P256());
        CertificateDraft crossSigned = old.Issue(Root.Name, Root.Key).AsAuthority();
        CertificateDraft signedBack = Root.Issue(old.Name, old.Key).AsAuthority();
        CertificateDraft expired = Issuer with { End = TimeSpan.FromDays(-1) };

        Assert.Null(Judge([Leaf, expired, Issuer, Root, signedBack, crossSigned], old));
        Assert.Contains("unknown authority", Judge([Leaf, Issuer, signedBack, crossSigned]));
    }

    [Theory]
    [InlineData("DNS:corp.test", "DNS:db.CORP.test", true)]
    [InlineData("DNS:corp.test", "DNS:xcorp.test", false)]
    [InlineData("DNS:.corp.test", "DNS:corp.test", false)]
    [InlineData("IP:10.0.0.0/255.254.0.0", "IP:10.1.2.3", true)]
    [InlineData("IP:10.0.0.0/255.254.0.0", "IP:10.2.2.3", false)]
    [InlineData("email:ann@corp.test", "email:\"ann\"@Corp.test", true)]
    [InlineData("email:ann@corp.test", "email:Ann@corp.test", false)]
    [InlineData("URI:corp.test", "URI:https://other.test@corp.test:8/", true)]
    [InlineData("URI:corp.test", "URI:https://corp.test@other.test/", false)]
    public void A_name_constraint_permits_or_excludes_the_names_that_it_covers(string pattern, string name, bool covers)
    {
        CertificateDraft[] sent = [Leaf.With(SubjectNames(name)), Issuer];

        Assert.Equal(covers, Judge(sent, Root.With(NameConstraints([pattern], []))) is null);
        Assert.Equal(covers, Judge(sent, Root.With(NameConstraints([], [pattern]))) is not null);
    }

    [Fact]
    public void A_common_name_is_no_host_name_but_a_wildcard_covers_excluded_hosts()
    {
        CertificateDraft limited = Issuer.With(NameConstraints(["DNS:corp.test"], ["DNS:db.corp.test"]));

        Assert.Null(Judge([Leaf], limited));
        Assert.EndsWith(
            "DNS name \"*.corp.test\" is excluded by a constraint",
            Judge([Leaf.With(SubjectNames("DNS:*.corp.test"))], limited));
    }

    [Fact]
    public void A_refusal_names_its_cause()
    {
        var unknown = new DraftExtension("1.2.3.4", Der.Sequence(), "unknown") { IsCritical = true };
        DraftExtension criticalKeyId = SubjectKeyId([1]) with { IsCritical = true };
        CertificateDraft malformed = Root with { Name = "a_b", NameType = UniversalTagNumber.PrintableString };

        Assert.Contains("path length", Judge([Leaf, Issuer], Root.With(BasicConstraints(true, pathLength: 0))));
        Assert.Contains("insecure algorithm", Judge([Leaf with { Signing = Signing.Sha1 }], Issuer));
        Assert.Contains("critical extension 1.2.3.4", Judge([Leaf], Issuer.With(unknown)));
        Assert.Contains("policies", Judge([Leaf, Issuer.With(PolicyConstraints(0, null))], Root));
        Assert.Contains("not a valid string", Judge([Leaf, malformed], Issuer));
        Assert.Contains("must not be critical", Judge([Leaf], Issuer.With(criticalKeyId)));
    }

    [Fact]
    public void Certificates_that_all_sign_each_other_cause_limited_work()
    {
        // Their different names keep them from counting as a loop, so there are 20! paths.
        IEnumerable<CertificateDraft> maze = Enumerable.Range(0, 20)
            .Select(each => CertificateDraft.Root(Issuer.Name, Issuer.Key).With(SubjectNames($"DNS:n{each}")));

        Assert.Contains("attempts limit reached", Judge([Leaf, .. maze], Root));
    }

    [Fact]
    public void A_loop_that_uses_up_the_attempts_of_etcd_does_so_here_too()
    {
        var selfSigned = CertificateDraft.Root(Issuer.Name, Issuer.Key);
        CertificateDraft limited = selfSigned.With(SubjectNames("DNS:a.test")).With(NameConstraints(["DNS:test"], []));
        CertificateDraft leaf = Leaf.With(SubjectNames("DNS:other"));

        Assert.Null(Judge([leaf, limited, Issuer], Root));
        Assert.Contains("attempts limit reached", Judge([leaf, limited, selfSigned, Issuer], Root));
    }

    [Theory]
    [InlineData(400, false)]
    [InlineData(600, true)]
    public void Name_constraints_cause_limited_work(int count, bool isRefused)
    {
        string[] names = [.. Enumerable.Range(0, count).Select(each => $"DNS:n{each}.test")];

        string? fault = Judge([Leaf.With(SubjectNames(names))], Issuer.With(NameConstraints(names, [])));

        Assert.Equal(isRefused ? "x509: the name constraints need more than 250000 comparisons" : null, fault);
    }

    [Theory]
    [InlineData(512, "crypto/rsa: 512-bit keys are insecure")]
    [InlineData(1016, "crypto/rsa: 1016-bit keys are insecure")]
    [InlineData(1024, null)]
    public void A_short_RSA_key_is_refused_anywhere_in_the_path(int bits, string? expected)
    {
        var key = DraftKey.Rsa(bits);

        Assert.Equal(expected, Judge([Leaf with { Key = key }, Issuer], Root));
        Assert.Equal(expected, Judge([Leaf with { Signer = key }, Issuer with { Key = key }], Root));
        Assert.Equal(expected, Judge([Leaf, Issuer with { Signer = key }], CertificateDraft.Root(Root.Name, key)));
        Assert.Null(Judge([Leaf, Issuer with { Key = key }, Issuer], CertificateDraft.Root(Root.Name, key), Root));
    }

    [Fact]
    public void A_remembered_signature_counts_only_for_its_own_issuer_and_the_cache_has_a_limit()
    {
        var cache = new SignatureCache();
        var issuer = new ParsedCertificate(Issuer.Load());
        var namesake = new ParsedCertificate((Issuer with { Key = Root.Key }).Load());
        var leaf = new ParsedCertificate(Leaf.Load());
        Assert.True(cache.IsSignedBy(issuer, leaf));
        Assert.False(cache.IsSignedBy(namesake, leaf));
        Assert.False(cache.IsSignedBy(issuer, new ParsedCertificate((Leaf with { Signer = Root.Key }).Load())));

        for (int serial = 0; serial < SignatureCache.CountMax; serial++)
        {
            using X509Certificate2 next = (Leaf with { Serial = serial }).Load();
            Assert.True(cache.IsSignedBy(issuer, new ParsedCertificate(next)));
        }

        Assert.InRange(cache.Count, 1, SignatureCache.CountMax);
    }

    private static string? Judge(CertificateDraft[] sent, params CertificateDraft[] trusted) =>
        new TrustAnchors([.. trusted.Select(each => each.Load())])
            .Verify(new PresentedChain(sent.Select(each => each.Load()), []), new VerifyOptions(CertificateUse.Calling))
            .Fault;
}
