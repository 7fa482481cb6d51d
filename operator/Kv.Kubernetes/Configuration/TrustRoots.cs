using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Kubernetes.Configuration;

/// <summary>The only CAs trusted for the API server. The system's roots are excluded because they could sign a
/// certificate for any server. As in Go, every certificate in the bundle is a trust anchor, even an intermediate CA.
/// If verification fails, the CA file is reread, so a CA rotation needs no restart.</summary>
public sealed class TrustRoots
{
    private readonly Func<byte[]> _read;
    private volatile X509Certificate2Collection _roots;

    private TrustRoots(Func<byte[]> read)
    {
        _read = read;
        _roots = Load(read());
    }

    /// <exception cref="KubeConfigException">There is no certificate in the text.</exception>
    public static TrustRoots OfPem(byte[] pem) => new(() => pem);

    /// <exception cref="KubeConfigException">The file cannot be read, or there is no certificate in it.</exception>
    public static TrustRoots OfFile(string path)
    {
        try
        {
            return new TrustRoots(() => File.ReadAllBytes(path));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new KubeConfigException($"The CA bundle {path} cannot be read: {failure.Message}", failure);
        }
    }

    public byte[] ReadPem() => _read();

    /// <exception cref="AuthenticationException">The certificate is rejected. Returning false would hide why.
    /// </exception>
    internal bool Accept(X509Certificate? certificate, X509Chain? sent, SslPolicyErrors errors)
    {
        if (certificate is not X509Certificate2 leaf)
            throw new AuthenticationException("the server sent no certificate");
        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch))
            throw new AuthenticationException("the certificate is for another host name");
        if (IsTrusted(leaf, sent))
            return true;
        throw new AuthenticationException(
            "the configured CA did not sign the certificate, or one of them is not valid now. Its issuer is " +
            $"{leaf.Issuer}, and it lasts until {leaf.NotAfter.ToUniversalTime():u}");
    }

    private bool IsTrusted(X509Certificate2 leaf, X509Chain? sent)
    {
        if (ChainsToRoot(leaf, sent, _roots))
            return true;

        try
        {
            _roots = Load(_read());
        }
        catch (Exception failure) when (
            failure is IOException or UnauthorizedAccessException or KubeConfigException)
        {
            return false;
        }

        return ChainsToRoot(leaf, sent, _roots);
    }

    private static bool ChainsToRoot(X509Certificate2 leaf, X509Chain? sent, X509Certificate2Collection roots)
    {
        X509Certificate2[] shown = sent is null
            ? [leaf]
            : [leaf, .. sent.ChainPolicy.ExtraStore, .. sent.ChainElements.Select(each => each.Certificate)];
        return roots.Any(anchor =>
            (IsSame(anchor, leaf) || shown.Any(each => each.Issuer == anchor.Subject)) &&
            ChainsTo(anchor, leaf, shown));
    }

    private static bool ChainsTo(X509Certificate2 anchor, X509Certificate2 leaf, X509Certificate2[] shown)
    {
        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.CustomTrustStore.Add(anchor);
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.DisableCertificateDownloads = true;

        // The server may send another issue of the anchor, which the chain must not take in its place.
        chain.ChainPolicy.ExtraStore.AddRange(shown.Where(each => each.Subject != anchor.Subject ||
            !each.GetPublicKey().AsSpan().SequenceEqual(anchor.GetPublicKey())).ToArray());
        if (chain.Build(leaf))
            return true;

        // .NET requires a self-signed root. Here, the chain only has to be valid up to the anchor. OpenSSL does not
        // check the dates of the last certificate in such a chain.
        DateTime now = TimeProvider.System.GetUtcNow().UtcDateTime;
        if (now < anchor.NotBefore.ToUniversalTime() || now > anchor.NotAfter.ToUniversalTime())
            return false;
        const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;
        foreach (X509ChainElement element in chain.ChainElements)
        {
            if (element.ChainElementStatus.Any(status => (status.Status & ~NoRoot) != 0))
                return false;
            if (IsSame(element.Certificate, anchor))
                return true;
        }

        return false;
    }

    private static bool IsSame(X509Certificate2 left, X509Certificate2 right) =>
        left.RawDataMemory.Span.SequenceEqual(right.RawDataMemory.Span);

    private static X509Certificate2Collection Load(byte[] pem)
    {
        var roots = new X509Certificate2Collection();
        try
        {
            roots.ImportFromPem(System.Text.Encoding.ASCII.GetString(pem));
        }
        catch (CryptographicException failure)
        {
            throw new KubeConfigException($"The CA bundle is not valid PEM: {failure.Message}", failure);
        }

        return roots.Count > 0
            ? roots
            : throw new KubeConfigException("The CA bundle contains no certificate.");
    }
}
