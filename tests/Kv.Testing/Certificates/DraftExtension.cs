using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Kv.Testing.Certificates;

/// <summary>An extension of a <see cref="CertificateDraft"/>. Names are written as for openssl, such as
/// <c>DNS:example.test</c>, <c>IP:10.0.0.0/255.0.0.0</c>, <c>email:a@example.test</c>, <c>URI:spiffe://test/a</c> and
/// <c>dirName:name</c>.</summary>
/// <param name="Description">What the extension says, for the message of a failed test.</param>
public sealed record DraftExtension(string Id, byte[] Value, string Description)
{
    public const string SubjectKeyIdId = "2.5.29.14";
    public const string AuthorityKeyIdId = "2.5.29.35";
    public const string NamesId = "2.5.29.17";
    public const string BasicConstraintsId = "2.5.29.19";
    public const string AnyPolicy = "2.5.29.32.0";

    public bool IsCritical { get; init; }

    public static DraftExtension BasicConstraints(bool isAuthority, int? pathLength = null) => From(
        new X509BasicConstraintsExtension(isAuthority, pathLength is not null, pathLength ?? 0, critical: true),
        $"CA:{isAuthority} pathlen:{pathLength}");

    public static DraftExtension KeyUsage(X509KeyUsageFlags usages) =>
        From(new X509KeyUsageExtension(usages, critical: true), $"keyUsage:{usages}");

    public static DraftExtension Uses(params string[] ids) =>
        new("2.5.29.37", Der.Sequence(ids.Select(Der.Id)), $"uses:{string.Join(',', ids)}");

    public static DraftExtension SubjectKeyId(byte[] id) =>
        new(SubjectKeyIdId, Der.Octets(id), $"keyId:{Convert.ToHexString(id)}");

    public static DraftExtension AuthorityKeyId(byte[] id) =>
        new(AuthorityKeyIdId, Der.Sequence(Der.PlainField(0, id)), $"issuerKeyId:{Convert.ToHexString(id)}");

    /// <summary>Identifies the issuer's certificate by the name of its own issuer, and its serial number.</summary>
    public static DraftExtension AuthoritySerial(byte[] name, byte serial) => new(
        AuthorityKeyIdId,
        Der.Sequence(Der.Field(1, Der.Field(4, name)), Der.PlainField(2, [serial])),
        $"issuerSerial:{serial}");

    public static DraftExtension SubjectNames(params string[] names) =>
        new(NamesId, Der.Sequence(names.Select(EncodeName)), $"names:{string.Join(',', names)}");

    public static DraftExtension NameConstraints(string[] permitted, string[] excluded) => new(
        "2.5.29.30",
        Der.Sequence(Subtrees(0, permitted), Subtrees(1, excluded)),
        $"permitted:{string.Join(',', permitted)} excluded:{string.Join(',', excluded)}");

    public static DraftExtension Policies(params string[] ids) =>
        new("2.5.29.32", Der.Sequence(ids.Select(id => Der.Sequence(Der.Id(id)))), $"policies:{string.Join(',', ids)}");

    public static DraftExtension PolicyMapping(string above, string below) =>
        new("2.5.29.33", Der.Sequence(Der.Sequence(Der.Id(above), Der.Id(below))), $"maps:{above}>{below}");

    public static DraftExtension PolicyConstraints(byte? requireAfter, byte? inhibitMappingAfter) => new(
        "2.5.29.36",
        Der.Sequence(
            requireAfter is { } require ? Der.PlainField(0, [require]) : [],
            inhibitMappingAfter is { } inhibit ? Der.PlainField(1, [inhibit]) : []),
        $"requirePolicy:{requireAfter} inhibitMapping:{inhibitMappingAfter}");

    public static DraftExtension InhibitAnyPolicy(int after) =>
        new("2.5.29.54", Der.Number(after), $"inhibitAnyPolicy:{after}");

    /// <summary>Says where the issuer's certificate can be downloaded.</summary>
    public static DraftExtension IssuerUrl(string url) => new(
        "1.3.6.1.5.5.7.1.1",
        Der.Sequence(Der.Sequence(Der.Id("1.3.6.1.5.5.7.48.2"), EncodeName($"URI:{url}"))),
        $"issuerUrl:{url}");

    public static DraftExtension RevocationListUrl(string url) => new(
        "2.5.29.31", Der.Sequence(Der.Sequence(Der.Field(0, Der.Field(0, EncodeName($"URI:{url}"))))), $"list:{url}");

    public byte[] Encode() => Der.Sequence(Der.Id(Id), IsCritical ? Der.True : [], Der.Octets(Value));

    public override string ToString() => IsCritical ? $"critical {Description}" : Description;

    private static DraftExtension From(X509Extension extension, string description) =>
        new(extension.Oid!.Value!, extension.RawData, description) { IsCritical = extension.Critical };

    private static byte[] Subtrees(int field, string[] names) =>
        names.Length == 0 ? [] : Der.Field(field, names.Select(name => Der.Sequence(EncodeName(name))));

    private static byte[] EncodeName(string name) => name.Split(':', 2) switch
    {
        ["email", var text] => Der.PlainField(1, Encoding.UTF8.GetBytes(text)),
        ["DNS", var text] => Der.PlainField(2, Encoding.UTF8.GetBytes(text)),
        ["dirName", var text] => Der.Field(4, CertificateDraft.EncodeName(text)),
        ["URI", var text] => Der.PlainField(6, Encoding.UTF8.GetBytes(text)),
        ["IP", var text] =>
            Der.PlainField(7, [.. text.Split('/').SelectMany(part => IPAddress.Parse(part).GetAddressBytes())]),
        _ => throw new ArgumentException($"The name {name} is of no known kind.", nameof(name)),
    };
}
