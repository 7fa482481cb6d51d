using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;

namespace Kv.Kubernetes.Configuration;

/// <summary>The only CAs trusted for the API server. The system's roots are excluded because they could sign a
/// certificate for any server. As in Go, every certificate in the bundle is a trust anchor, even an intermediate CA.
/// If verification fails, the CA file is reread, so a CA rotation needs no restart.</summary>
public sealed class TrustRoots
{
    private readonly Func<byte[]> _read;
    private volatile TrustAnchors _roots;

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
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new KubeConfigException($"The CA bundle {path} cannot be read: {exception.Message}", exception);
        }
    }

    public byte[] ReadPem() => _read();

    /// <summary>Verifies the API server's certificate. A rejection throws instead of returning false, because false
    /// would hide the cause from the caller.</summary>
    internal bool Accept(X509Certificate? certificate, X509Chain? sent, SslPolicyErrors errors)
    {
        if (certificate is not X509Certificate2 leaf || sent is null)
            throw new AuthenticationException("the server sent no certificate");
        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch))
            throw new AuthenticationException("the certificate is for another host name");
        if (FindFault(leaf, sent) is not { } fault)
            return true;
        throw new AuthenticationException(
            $"the configured CA did not sign the certificate, or one of them is not valid ({fault}). Its issuer is " +
            $"{leaf.Issuer}, and it lasts until {leaf.NotAfter.ToUniversalTime():u}");
    }

    private string? FindFault(X509Certificate2 leaf, X509Chain sent)
    {
        if (_roots.FindFault(leaf, sent, CertificateUse.Serving) is not { } fault)
            return null;

        try
        {
            _roots = Load(_read());
        }
        catch (Exception exception) when (
            exception is IOException or UnauthorizedAccessException or KubeConfigException)
        {
            return fault;
        }

        return _roots.FindFault(leaf, sent, CertificateUse.Serving);
    }

    private static TrustAnchors Load(byte[] pem)
    {
        var roots = new X509Certificate2Collection();
        try
        {
            roots.ImportFromPem(System.Text.Encoding.ASCII.GetString(pem));
        }
        catch (CryptographicException exception)
        {
            throw new KubeConfigException($"The CA bundle is not valid PEM: {exception.Message}", exception);
        }

        return roots.Count > 0
            ? new TrustAnchors(roots)
            : throw new KubeConfigException("The CA bundle contains no certificate.");
    }
}
