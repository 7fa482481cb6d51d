using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Client.Tls;

/// <summary>Short names for the certificates of a CA bundle, by which two programs can refer to a CA.</summary>
public static class Thumbprints
{
    private const int CountMax = 8;

    public static string Of(X509Certificate2 certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        return certificate.GetCertHashString(HashAlgorithmName.SHA256)[..16];
    }

    /// <returns>Nothing for a bundle that cannot be parsed.</returns>
    public static string[] Of(string pem)
    {
        X509Certificate2Collection all = [];
        try
        {
            all.ImportFromPem(pem);
            return [.. all.Take(CountMax).Select(Of)];
        }
        catch (CryptographicException)
        {
            return [];
        }
        finally
        {
            foreach (X509Certificate2 each in all)
                each.Dispose();
        }
    }
}
