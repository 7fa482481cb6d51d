using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Server.Crypto;

/// <summary>A file's content, with its path for error messages.</summary>
internal sealed record TlsFile(string Path, byte[] Content)
{
    /// <exception cref="TlsFileException">The file cannot be read.</exception>
    public static TlsFile Read(string path, Func<string, byte[]> read)
    {
        try
        {
            return new TlsFile(path, read(path));
        }
        catch (IOException fault)
        {
            throw new TlsFileException(fault.Message, fault);
        }
    }

    /// <summary>Returns all PEM certificates in the file and ignores other content.</summary>
    /// <exception cref="TlsFileException">A certificate is malformed.</exception>
    public X509Certificate2Collection ReadCertificates()
    {
        var certificates = new X509Certificate2Collection();
        foreach (PemBlock block in ReadBlocks().Where(block => block.Label is "CERTIFICATE" or "X509 CERTIFICATE"))
        {
            try
            {
                certificates.Add(X509CertificateLoader.LoadCertificate(block.Content));
            }
            catch (CryptographicException fault)
            {
                throw new TlsFileException(
                    $"{Path}: x509: malformed certificate: line {block.Line}: {fault.Message}", fault);
            }
        }

        return certificates;
    }

    /// <summary>The usable PEM blocks. Broken ones are skipped, as in etcd.</summary>
    public IEnumerable<PemBlock> ReadBlocks() => PemBlock.ReadAll(Content).Where(block => block.Fault is null);

    /// <summary>The error for a file that lacks the expected block: etcd's text, then the likely cause.</summary>
    public TlsFileException Lacks(string message) =>
        new(FindCause() is { } cause ? $"{Path}: {message}: {cause}" : $"{Path}: {message}");

    private string? FindCause()
    {
        const byte DerSequence = 0x30;
        List<PemBlock> blocks = PemBlock.ReadAll(Content);
        if (blocks is [var first, ..])
        {
            return blocks.Find(block => block.Fault is not null)?.Fault
                ?? $"line {first.Line}: found {first.Label} instead; check that the flag names the right file";
        }

        if (Content.AsSpan().StartsWith("LS0tLS1"u8))
            return "the file is base64-encoded, as in a Secret; decode it with `base64 -d`";
        return Content is [DerSequence, ..] ? "the file looks like DER or PKCS#12; convert it to PEM" : null;
    }
}
