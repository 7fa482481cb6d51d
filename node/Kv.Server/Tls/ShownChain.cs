using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;
using Kv.Server.Crypto;

namespace Kv.Server.Tls;

/// <summary>A copy of the certificates that one side showed in a handshake, for checking them again.</summary>
internal sealed class ShownChain
{
    // A client can add certificates that have nothing to do with its own. Those in its chain are always kept.
    private const int UnusedBytesMax = 8 * 1024;

    private readonly byte[][] _certificates;
    private readonly CertificateUse _use;

    private ShownChain(IEnumerable<X509Certificate2> certificates, CertificateUse use)
    {
        _certificates = [.. certificates.Select(each => each.RawData)];
        _use = use;
    }

    /// <summary>The thumbprint of the trusted CA to which the chain led. Empty for this member's own chain.</summary>
    public string Authority { get; private init; } = "";

    /// <param name="path">The certificates that led to a trusted CA.</param>
    public static ShownChain OfRemote(
        PresentedChain presented, IReadOnlyList<ParsedCertificate> path, CertificateUse use)
    {
        HashSet<string> used = [.. path.Select(each => each.Hash)];
        List<ParsedCertificate> kept = [];
        int unusedBytes = 0;
        foreach (ParsedCertificate each in presented.Sent)
        {
            bool isUsed = used.Contains(each.Hash);
            unusedBytes += isUsed ? 0 : each.Certificate.RawDataMemory.Length;
            if (isUsed || unusedBytes <= UnusedBytesMax)
                kept.Add(each);
        }

        kept.AddRange(presented.Installed.Where(each => used.Contains(each.Hash)));
        return new ShownChain(kept.Select(each => each.Certificate), use)
        {
            Authority = Thumbprints.Of(path[^1].Certificate),
        };
    }

    /// <summary>The certificates that this member shows.</summary>
    public static ShownChain OfOwn(TlsIdentity own, CertificateUse use) =>
        new([own.Certificate, .. own.Context.IntermediateCertificates], use);

    /// <summary>Equal for chains that get the same verdict from any files.</summary>
    public string Fingerprint() =>
        $"{_use} {string.Concat(_certificates.Select(each => Convert.ToHexString(SHA256.HashData(each))))}";

    /// <summary>Returns why the files refuse the chain, or null. Dates are not checked, because expiry closes no
    /// connection.</summary>
    public string? FindFault(TrustFiles files)
    {
        X509Certificate2[] shown = Array.ConvertAll(_certificates, X509CertificateLoader.LoadCertificate);
        try
        {
            var options = new VerifyOptions(_use) { IgnoresDates = true };
            return files.Verify(new PresentedChain(shown, installed: []), options).Fault;
        }
        finally
        {
            Array.ForEach(shown, each => each.Dispose());
        }
    }
}
