using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Testing.Certificates;

/// <summary>A certificate whose every field a test can choose. Unlike <see cref="TestAuthority"/>, which uses .NET's
/// builder, it can reuse keys and break any rule.</summary>
public sealed record CertificateDraft(string Name, DraftKey Key, string IssuerName, DraftKey Signer)
{
    public int Version { get; init; } = 3;

    public long Serial { get; init; } = 1;

    /// <summary>The start and end of the validity period, relative to now.</summary>
    public TimeSpan From { get; init; } = TimeSpan.FromDays(-2);

    public TimeSpan End { get; init; } = TimeSpan.FromDays(2);

    public Signing Signing { get; init; }

    public UniversalTagNumber NameType { get; init; } = UniversalTagNumber.UTF8String;

    public UniversalTagNumber IssuerNameType { get; init; } = UniversalTagNumber.UTF8String;

    public IReadOnlyList<DraftExtension> Extensions { get; init; } = [];

    public static CertificateDraft Root(string name, DraftKey key) =>
        new CertificateDraft(name, key, name, key).AsAuthority();

    public static byte[] EncodeName(string name, UniversalTagNumber type = UniversalTagNumber.UTF8String) =>
        Der.Sequence(Der.Set(Der.Sequence(Der.Id("2.5.4.3"), Der.Text(type, name))));

    /// <summary>Makes a certificate of any bytes.</summary>
    public static byte[] Sign(byte[] signedPart, DraftKey signer, Signing signing) =>
        Der.Sequence(signedPart, signer.AlgorithmOf(signing), Der.Bits(signer.Sign(signedPart, signing)));

    public CertificateDraft Issue(string name, DraftKey key) => new(name, key, Name, Key);

    public CertificateDraft AsAuthority() => With(DraftExtension.BasicConstraints(isAuthority: true));

    /// <summary>Adds an extension, or replaces the one with the same ID.</summary>
    public CertificateDraft With(DraftExtension extension) =>
        this with { Extensions = [.. Without(extension.Id).Extensions, extension] };

    public CertificateDraft Without(string id) =>
        this with { Extensions = [.. Extensions.Where(each => each.Id != id)] };

    public byte[] EncodeSignedPart()
    {
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        bool hasExtensions = Version == 3 && Extensions.Count > 0;
        return Der.Sequence(
            Version == 1 ? [] : Der.Field(0, Der.Number(Version - 1)),
            Der.Number(Serial),
            Signer.AlgorithmOf(Signing),
            EncodeName(IssuerName, IssuerNameType),
            Der.Sequence(Der.Time(now + From), Der.Time(now + End)),
            EncodeName(Name, NameType),
            Key.PublicKey,
            hasExtensions ? Der.Field(3, Der.Sequence(Extensions.Select(each => each.Encode()))) : []);
    }

    public byte[] Encode() => Sign(EncodeSignedPart(), Signer, Signing);

    public X509Certificate2 Load() => X509CertificateLoader.LoadCertificate(Encode());

    public string ToPem() => PemEncoding.WriteString("CERTIFICATE", Encode()) + "\n";

    public override string ToString() =>
        $"'{Name}' ({NameType}, {Describe(Key)}) by '{IssuerName}' ({IssuerNameType}, {Describe(Signer)}, {Signing}), "
        + $"v{Version}, serial {Serial}, days {From.Days} to {End.Days}; {string.Join("; ", Extensions)}";

    private static string Describe(DraftKey key) => $"{key.Name} {Convert.ToHexString(key.PublicKey[^8..^6])}";
}
