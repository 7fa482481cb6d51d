using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Kv.Server.Crypto;

/// <summary>Reads PEM keys. A private key can be PKCS#1, PKCS#8 or SEC 1. A public key can be PKIX, PKCS#1 or a
/// certificate.</summary>
internal static class KeyFile
{
    private const string Certificate = "CERTIFICATE";

    /// <summary>Imports a public key from a file that holds either the key or a certificate.</summary>
    public static void ReadPublic<TKey>(
        TKey key, byte[] content, Action<TKey, X509Certificate2> takeCertificate)
        where TKey : AsymmetricAlgorithm => Read(content, text =>
        {
            if (PemEncoding.Find(text) is var found && text[found.Label] is not Certificate)
            {
                key.ImportFromPem(text);
                return;
            }

            using var certificate = X509Certificate2.CreateFromPem(text);
            takeCertificate(key, certificate);
        });

    public static void ReadPrivate(AsymmetricAlgorithm key, byte[] content) =>
        Read(content, text => key.ImportFromPem(text));

    /// <summary>Passes the text of a PEM file to the parser.</summary>
    /// <exception cref="JwtKeyException">The file is not PEM or does not hold the expected key.</exception>
    public static void Read(byte[] content, Action<string> parse)
    {
        string text = Encoding.Latin1.GetString(content);
        if (!PemEncoding.TryFind(text, out _))
            throw new JwtKeyException("invalid key: Key must be a PEM encoded PKCS1 or PKCS8 key");
        try
        {
            parse(text);
        }
        catch (Exception fault) when (fault is ArgumentException or CryptographicException)
        {
            throw new JwtKeyException($"invalid key: {fault.Message}", fault);
        }
    }
}
