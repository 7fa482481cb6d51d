using System.Net.Security;
using System.Reflection;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Client.Tls;

/// <summary>Makes SslStream send a certificate file as it is written, as Go does. By itself, SslStream sends only one
/// chain that the platform has built from the file. That chain lacks cross-signed CAs, which the other side may need.
/// <para>.NET has no public way to choose the certificates, so this class sets a private field if the file differs from
/// that chain. An ordinary file, which holds a certificate, its issuers and perhaps their root, loads even if a new
/// version of .NET renames the field. Any other file then fails with a message. Windows ignores the field.
/// </para></summary>
public static class CertificateContexts
{
    // OpenSSL accepts 100 KB of certificates in a handshake. A larger file is a whole CA bundle, appended by mistake.
    private const int FileBytesMax = 64 * 1024;

    private const int StrongRsaBitsMin = 2048;

    // The name must be a literal, so that the native compiler keeps the field's metadata.
    private static FieldInfo? IssuersField => typeof(SslStreamCertificateContext)
        .GetField("<IntermediateCertificates>k__BackingField", BindingFlags.Instance | BindingFlags.NonPublic);

    /// <summary>Creates the context for a PEM certificate file and its PEM key.</summary>
    /// <param name="furtherIssuers">PEM certificates that are sent only if the chain needs them.</param>
    /// <exception cref="CryptographicException">A text is invalid.</exception>
    public static SslStreamCertificateContext FromPem(string certificates, string key, string furtherIssuers = "")
    {
        X509Certificate2Collection file = [];
        file.ImportFromPem(certificates);
        X509Certificate2Collection further = [];
        further.ImportFromPem(furtherIssuers);
        return Create(X509Certificate2.CreateFromPem(certificates, key), file.Skip(1), further);
    }

    /// <param name="leaf">The first certificate of the file, with its private key.</param>
    /// <param name="rest">The other certificates of the file.</param>
    /// <param name="furtherIssuers">Certificates that are sent only if the chain needs them.</param>
    public static SslStreamCertificateContext Create(
        X509Certificate2 leaf, IEnumerable<X509Certificate2> rest, X509Certificate2Collection? furtherIssuers = null)
    {
        X509Certificate2[] written = [.. rest];
        var context = SslStreamCertificateContext.Create(leaf, [.. written, .. furtherIssuers ?? []], offline: true);
        if (written.Sum(each => each.RawDataMemory.Length) > FileBytesMax)
            return context;

        // The platform's chain can have intermediate CAs that the file lacks, such as those installed on this machine.
        X509Certificate2[] needed = [.. context.IntermediateCertificates];
        IEnumerable<X509Certificate2> kept = written.Where(each => Contains(needed, each) || !FailsHandshakes(each));
        SetIssuers(context, [.. kept, .. needed.Where(each => !Contains(written, each))]);
        return context;
    }

    /// <summary>Sets the certificates that are sent after the leaf. The context must not have been used yet.</summary>
    public static void SetIssuers(SslStreamCertificateContext context, X509Certificate2[] issuers)
    {
        if (SendsAlready(context, issuers))
            return;

        // The other side has the root anyway, so a file that only adds a root can do without the field.
        if (IssuersField is { } field)
            field.SetValue(context, issuers.AsReadOnly());
        else if (!SendsAlready(context, issuers.Where(each => !new ParsedCertificate(each).IsSelfIssued)))
            throw new NotSupportedException("this .NET version cannot send a certificate file as it is written");
    }

    private static bool SendsAlready(SslStreamCertificateContext context, IEnumerable<X509Certificate2> issuers) =>
        context.IntermediateCertificates.Select(each => each.Thumbprint)
            .SequenceEqual(issuers.Select(each => each.Thumbprint));

    private static bool Contains(X509Certificate2[] certificates, X509Certificate2 wanted) =>
        Array.Exists(certificates, each => ParsedCertificate.AreSame(each, wanted));

    // OpenSSL's usual policy refuses to send a weak certificate, and the other side refuses a malformed one.
    private static bool FailsHandshakes(X509Certificate2 certificate)
    {
        var parsed = new ParsedCertificate(certificate);
        return parsed.Defect is not null || parsed.RsaBits < StrongRsaBitsMin || parsed.Signature.HasBrokenHash;
    }
}
