using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Operator.Access.Certificates;

/// <summary>Reads a text with several certificates in PEM.</summary>
internal static class PemBundle
{
    /// <summary>Splits a PEM bundle into its certificates, each in PEM. Returns none if the bundle is
    /// malformed.</summary>
    public static string[] Split(string bundle)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(bundle);
        }
        catch (CryptographicException)
        {
            return [];
        }

        string[] texts = [.. certificates.Select(each => each.ExportCertificatePem())];
        foreach (X509Certificate2 each in certificates)
            each.Dispose();
        return texts;
    }
}
