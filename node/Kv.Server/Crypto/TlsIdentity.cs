using System.Formats.Asn1;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;

namespace Kv.Server.Crypto;

/// <summary>A certificate, its private key, and the issuer certificates from the same file, which are sent with it in
/// the handshake.</summary>
internal sealed class TlsIdentity
{
    private TlsIdentity(X509Certificate2 certificate, SslStreamCertificateContext context)
    {
        Certificate = certificate;
        Context = context;
    }

    public X509Certificate2 Certificate { get; }

    public SslStreamCertificateContext Context { get; }

    /// <exception cref="TlsFileException">A file cannot be read, or the key does not match the certificate.
    /// </exception>
    public static TlsIdentity Read(string certificatePath, string keyPath, Func<string, byte[]> read) =>
        Parse([TlsFile.Read(certificatePath, read), TlsFile.Read(keyPath, read)]);

    /// <summary>Parses a PEM certificate file and a PEM key file.</summary>
    /// <exception cref="TlsFileException">A file is invalid, or the key does not match the certificate.</exception>
    public static TlsIdentity Parse(IReadOnlyList<TlsFile> files)
    {
        (TlsFile certificateFile, TlsFile keyFile) = (files[0], files[1]);
        PemBlock block = keyFile.ReadBlocks()
            .FirstOrDefault(each => each.Label.EndsWith("PRIVATE KEY", StringComparison.Ordinal))
            ?? throw keyFile.Lacks("tls: failed to find any PEM data in key input");
        X509Certificate2Collection all = certificateFile.ReadCertificates();
        if (all.Count == 0)
            throw certificateFile.Lacks("tls: failed to find any PEM data in certificate input");

        try
        {
            string key = PemEncoding.WriteString(LabelOf(block.Content), block.Content);
            if (all[0].GetKeyAlgorithm() == EdwardsKey.Ed25519Oid)
                return new TlsIdentity(all[0], Ed25519Context.Create(all, key));
            var certificate = X509Certificate2.CreateFromPem(all[0].ExportCertificatePem(), key);
            return new TlsIdentity(certificate, CertificateContexts.Create(certificate, all.Skip(1)));
        }
        catch (ArgumentException fault)
        {
            throw new TlsFileException(
                $"{certificateFile.Path}, {keyFile.Path}: tls: private key does not match public key", fault);
        }
        catch (Exception fault) when (
            fault is CryptographicException or AsnContentException or JwtKeyException or NotSupportedException)
        {
            throw new TlsFileException(
                $"{certificateFile.Path}, {keyFile.Path}: tls: failed to use the private key: line {block.Line}: "
                    + fault.Message,
                fault);
        }
    }

    // Go ignores the label, and some tools write the wrong one. The field after the version tells the format.
    private static string LabelOf(byte[] key)
    {
        AsnReader fields = new AsnReader(key, AsnEncodingRules.BER).ReadSequence();
        fields.ReadInteger();
        return (UniversalTagNumber)fields.PeekTag().TagValue switch
        {
            UniversalTagNumber.Integer => "RSA PRIVATE KEY",
            UniversalTagNumber.OctetString => "EC PRIVATE KEY",
            _ => "PRIVATE KEY",
        };
    }
}
