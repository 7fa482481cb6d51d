using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Client.Tls;

/// <summary>Short names for the certificates of a CA bundle, by which two sites can compare their bundles.</summary>
public static class Thumbprints
{
    private const int CountMax = 8;

    /// <returns>Nothing for a bundle that cannot be parsed.</returns>
    public static string[] Of(string pem)
    {
        X509Certificate2Collection all = [];
        try
        {
            all.ImportFromPem(pem);
            return [.. all.Take(CountMax).Select(each => each.GetCertHashString(HashAlgorithmName.SHA256)[..16])];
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
