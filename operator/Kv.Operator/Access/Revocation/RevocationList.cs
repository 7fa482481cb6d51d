using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Operator.Access.Revocation;

/// <summary>Writes the file that the members read with --client-crl-file: one X.509 revocation list for each CA, in
/// PEM. The lists are unsigned, because the members check neither a signature nor a date. So a CA whose key is lost
/// still has a list, and the same entries always give the same text.</summary>
internal static class RevocationList
{
    /// <summary>The most entries in the file. They fill 216 KiB of the 256 KiB that a pod's annotations may have.
    /// </summary>
    public const int EntriesMax = 4500;

    /// <summary>The length of an entry in PEM.</summary>
    public const int EntryLength = 49;

    /// <summary>The file without entries. It has one list, because a member does not start with an empty file.
    /// </summary>
    public static string Empty { get; } = Write(new X500DistinguishedName("CN=none"), []);

    public static string Of(IEnumerable<CertificateRecord> revoked)
    {
        string text = string.Concat(revoked.GroupBy(record => record.Issuer)
            .Select(byIssuer => Write(new X500DistinguishedName(Convert.FromBase64String(byIssuer.Key)), byIssuer)));
        return text.Length > 0 ? text : Empty;
    }

    private static string Write(X500DistinguishedName issuer, IEnumerable<CertificateRecord> revoked)
    {
        var list = new CertificateRevocationListBuilder();
        foreach (CertificateRecord record in revoked)
            list.AddEntry(Convert.FromHexString(record.Serial), record.RevokedAt);
        byte[] encoded = list.Build(
            issuer,
            new NoSignature(),
            crlNumber: 0,
            nextUpdate: DateTimeOffset.MaxValue,
            HashAlgorithmName.SHA256,
            X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier([0]),
            thisUpdate: DateTimeOffset.UnixEpoch);
        return PemEncoding.WriteString("X509 CRL", encoded) + "\n";
    }

    private sealed class NoSignature : X509SignatureGenerator
    {
        private const string Unsigned = "1.3.6.1.5.5.7.6.36";

        public override byte[] GetSignatureAlgorithmIdentifier(HashAlgorithmName hashAlgorithm)
        {
            var writer = new AsnWriter(AsnEncodingRules.DER);
            using (writer.PushSequence())
                writer.WriteObjectIdentifier(Unsigned);
            return writer.Encode();
        }

        public override byte[] SignData(byte[] data, HashAlgorithmName hashAlgorithm) => [];

        // The builder asks for a key, although a list contains none.
        protected override PublicKey BuildPublicKey() => new(new Oid(Unsigned), parameters: null, new([0]));
    }
}
