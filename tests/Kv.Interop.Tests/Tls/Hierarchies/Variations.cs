using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using Kv.Testing;
using Kv.Testing.Certificates;
using static Kv.Testing.Certificates.DraftExtension;

namespace Kv.Interop.Tests.Tls.Hierarchies;

/// <summary>Random changes to one certificate. Some are harmless, some break a chain, and most depend on the
/// certificate's place. The generator does not need to know which, because etcd gives the verdict.</summary>
internal sealed class Variations(Random random)
{
    /// <summary>The address of the test, as a peer and as a server.</summary>
    public const string OwnAddress = "IP:127.0.0.1";

    private const string AnyUse = "2.5.29.37.0";
    private const string CodeSigning = "1.3.6.1.5.5.7.3.3";

    private static readonly string[] PolicyIds = ["1.2.3.1", "1.2.3.2", AnyPolicy];

    private static readonly string[] AlternativeNames =
    [
        "DNS:corp.test", "DNS:db.corp.test", "DNS:DB.Corp.Test", "DNS:a.db.corp.test", "DNS:*.corp.test",
        "DNS:xcorp.test", "DNS:other.test", "DNS:db.corp.test.", "DNS:a..corp.test", "IP:10.1.2.3", "IP:::1",
        "IP:::ffff:10.1.2.3", "email:ann@corp.test", "email:Ann@CORP.test", "email:\"ann\"@corp.test",
        "email:bob@db.corp.test", "email:ann", "URI:spiffe://corp.test/a", "URI:https://u@db.corp.test:8/a?b#c",
        "URI:spiffe://other.test", "URI:urn:corp.test", "URI:https://10.1.2.3/", "URI:https://[::1]:8/", "dirName:a",
    ];

    private static readonly string[] MalformedNames =
        ["DNS:é.test", "URI:https://a b/", "URI:https://a.test./", "URI::"];

    private static readonly string[] Patterns =
    [
        "DNS:corp.test", "DNS:.corp.test", "DNS:CORP.test", "DNS:db.corp.test", "DNS:test", "DNS:",
        "IP:127.0.0.0/255.0.0.0", "IP:10.0.0.0/255.254.0.0", "IP:0.0.0.0/0.0.0.0", "IP:::/::", "email:corp.test",
        "email:.corp.test", "email:ann@corp.test", "URI:corp.test", "URI:.corp.test", "dirName:a",
    ];

    public bool Chance(int percent) => random.Next(100) < percent;

    public T Pick<T>(params IReadOnlyList<T> choices) => choices[random.Next(choices.Count)];

    /// <summary>Makes one change after which Go can still parse the certificate.</summary>
    public CertificateDraft Change(CertificateDraft draft) => random.Next(20) switch
    {
        0 or 1 => draft with { End = TimeSpan.FromDays(-1) },
        2 => draft with { From = TimeSpan.FromDays(1) },
        3 => draft.Without(Pick(SubjectKeyIdId, AuthorityKeyIdId)),
        4 => draft.With(SubjectKeyId([(byte)random.Next(256)])),
        5 => draft.With(AuthorityKeyId([(byte)random.Next(256)])),
        6 => draft.With(AuthoritySerial(CertificateDraft.EncodeName(draft.IssuerName), (byte)random.Next(1, 4))),
        7 or 8 => draft.With(Uses(Some(3, TestAuthority.ServerUse, TestAuthority.ClientUse, AnyUse, CodeSigning))),
        9 => draft.With(KeyUsage(PickKeyUsage())),
        10 or 11 => draft.With(BasicConstraints(isAuthority: true, pathLength: random.Next(3))),
        12 => Chance(50) ? draft.Without(BasicConstraintsId) : draft.With(BasicConstraints(isAuthority: false)),
        13 => draft with { Version = 1 },
        14 or 15 => draft with { Signing = Pick(Enum.GetValues<Signing>()) },
        16 => draft with { Signer = Pick(KeyPool.Usual) },
        17 => draft.With(PickOtherExtension() with { IsCritical = Chance(50) }),
        18 => ChangeSpellingOfIssuer(draft),
        _ => draft with { Serial = Pick(0, -5, long.MaxValue) },
    };

    /// <summary>Makes one change after which Go cannot parse the certificate.</summary>
    public CertificateDraft Damage(CertificateDraft draft) => random.Next(8) switch
    {
        0 => draft with { Version = 3, Extensions = [.. draft.Extensions, Uses(AnyUse), Uses(AnyUse)] },
        1 => draft.With(SubjectKeyId([1]) with { IsCritical = true }),
        2 => draft.With(IssuerUrl("urn:none") with { IsCritical = true }),
        3 => draft.With(SubjectNames(OwnAddress, Pick(MalformedNames))),
        4 => draft.With(NameConstraints(Some(2, "DNS:corp.test.", "IP:10.0.0.0/255.0.255.0", "URI:10.1.2.3"), [])),
        5 => draft.With(Policies(PolicyIds[0], PolicyIds[0])),
        6 => draft with { IssuerName = "under_score", IssuerNameType = UniversalTagNumber.PrintableString },
        _ => draft with { Key = KeyPool.Brainpool },
    };

    /// <summary>A member would look up the DNS names of a peer, unless the peer's address is among the names too.
    /// </summary>
    public CertificateDraft AddNames(CertificateDraft draft) =>
        draft.With(SubjectNames([OwnAddress, .. Some(3, AlternativeNames)]));

    public CertificateDraft AddNameConstraints(CertificateDraft draft)
    {
        string[] permitted = Chance(70) ? [Pick(Patterns), .. Some(4, Patterns)] : [];
        string[] excluded = permitted.Length == 0 || Chance(30) ? [Pick(Patterns)] : [];
        return draft.With(NameConstraints(permitted, excluded) with { IsCritical = Chance(50) });
    }

    public CertificateDraft AddPolicies(CertificateDraft draft)
    {
        if (Chance(90))
            draft = draft.With(Policies([.. Some(2, PolicyIds).Append(Pick(PolicyIds)).Distinct()]));
        if (Chance(50))
            draft = draft.With(PolicyConstraints(Pick<byte?>(0, 0, 1, 2, null), Pick<byte?>(0, 1, null)));
        if (Chance(30))
            draft = draft.With(PolicyMapping(Pick(PolicyIds), Pick(PolicyIds)));
        return Chance(30) ? draft.With(InhibitAnyPolicy(random.Next(2))) : draft;
    }

    // OpenSSL takes both spellings for the same name, and Go does not.
    private CertificateDraft ChangeSpellingOfIssuer(CertificateDraft draft) => Chance(50)
        ? draft with { IssuerName = draft.IssuerName.ToUpperInvariant() }
        : draft with { IssuerNameType = UniversalTagNumber.PrintableString };

    private X509KeyUsageFlags PickKeyUsage() => Pick(
        X509KeyUsageFlags.KeyCertSign,
        X509KeyUsageFlags.DigitalSignature,
        X509KeyUsageFlags.DigitalSignature | X509KeyUsageFlags.KeyCertSign,
        X509KeyUsageFlags.KeyEncipherment,
        X509KeyUsageFlags.None);

    private DraftExtension PickOtherExtension() => Pick(
        new DraftExtension("1.2.3.4", Der.Sequence(), "unknown"),
        new DraftExtension("2.16.840.1.113730.1.1", Der.Bits([0x10]), "Netscape type"),
        RevocationListUrl("urn:none"),
        Policies(PolicyIds[0]),
        SubjectNames("dirName:a"));

    /// <summary>Picks fewer than <paramref name="limit"/> different choices, and possibly none.</summary>
    private string[] Some(int limit, params string[] choices) =>
        [.. Enumerable.Range(0, random.Next(limit)).Select(_ => Pick(choices)).Distinct()];
}
