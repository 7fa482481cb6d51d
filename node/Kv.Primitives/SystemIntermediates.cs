using System.Buffers.Text;
using System.Formats.Asn1;
using System.Security.Cryptography;

namespace Kv.Primitives;

/// <summary>Looks for intermediate CAs among the system's certificates. It only compares each certificate's subject
/// with its issuer, which takes a small part of the time that OpenSSL needs to parse it.</summary>
internal static class SystemIntermediates
{
    private const string UsualDirectory = "/etc/ssl/certs";

    private static readonly Asn1Tag VersionTag = new(TagClass.ContextSpecific, 0);

    /// <summary>Returns the DER encodings, and reads only as many files as the caller's enumeration needs.</summary>
    /// <param name="file">The value of <c>SSL_CERT_FILE</c>.</param>
    /// <param name="directories">The value of <c>SSL_CERT_DIR</c>.</param>
    public static IEnumerable<byte[]> Find(string? file, string? directories)
    {
        List<string> paths = string.IsNullOrEmpty(file) ? [] : [file];
        foreach (string directory in (directories ?? UsualDirectory).Split(':'))
            paths.AddRange(ReadOrSkip(Directory.GetFiles, directory));

        // Most entries of such a directory are links to the same files.
        return paths.SelectMany(path => ReadOrSkip(Resolve, path)).Distinct()
            .SelectMany(path => FindIn(ReadOrSkip(File.ReadAllBytes, path)));
    }

    // A pipe or a device has no length, and must not be read.
    private static string[] Resolve(string path) =>
        (File.ResolveLinkTarget(path, returnFinalTarget: true) ?? new FileInfo(path)) is FileInfo { Length: > 0 } target
            ? [target.FullName]
            : [];

    // .NET skips what it cannot read, too.
    private static T[] ReadOrSkip<T>(Func<string, T[]> read, string path)
    {
        try
        {
            return read(path);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return [];
        }
    }

    private static List<byte[]> FindIn(ReadOnlySpan<byte> pem)
    {
        List<byte[]> found = [];
        for (; PemEncoding.TryFindUtf8(pem, out PemFields block); pem = pem[block.Location.End..])
        {
            if (!pem[block.Label].SequenceEqual("CERTIFICATE"u8))
                continue;
            byte[] certificate = new byte[block.DecodedDataLength];
            Base64.DecodeFromUtf8(pem[block.Base64Data], certificate, out _, out _);
            if (IsIntermediate(certificate))
                found.Add(certificate);
        }

        return found;
    }

    // The fields are those of TBSCertificate in RFC 5280 §4.1.
    private static bool IsIntermediate(byte[] certificate)
    {
        try
        {
            AsnReader fields = new AsnReader(certificate, AsnEncodingRules.BER).ReadSequence().ReadSequence();
            if (fields.PeekTag().HasSameClassAndValue(VersionTag))
                fields.ReadEncodedValue();
            fields.ReadEncodedValue(); // the serial number
            fields.ReadEncodedValue(); // the signature's algorithm
            ReadOnlySpan<byte> issuer = fields.ReadEncodedValue().Span;
            fields.ReadEncodedValue(); // the validity
            return !issuer.SequenceEqual(fields.ReadEncodedValue().Span);
        }
        catch (AsnContentException)
        {
            return false;
        }
    }
}
