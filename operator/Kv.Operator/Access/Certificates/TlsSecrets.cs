using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using k8s.Models;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;

namespace Kv.Operator.Access.Certificates;

/// <summary>Builds and checks the Secrets that hold certificates and their private keys. No method here calls the API
/// server.</summary>
internal static class TlsSecrets
{
    public const string CertificateKey = "tls.crt";
    public const string PrivateKey = "tls.key";
    public const string AuthorityKey = "ca.crt";

    private static readonly TimeSpan ExpiryWarningMax = TimeSpan.FromDays(7);

    /// <summary>Returns the Secret if it has a certificate, a private key and a CA. Throws
    /// <see cref="BlockedException"/> if the Secret is missing or incomplete, or belongs to a KvUser.</summary>
    public static V1Secret RequireKeys(V1Secret? secret, string name)
    {
        if (secret is null)
            throw new BlockedException(BlockReason.ForeignObject, $"The Secret {name} does not exist.");
        UserSecretGuard.Refuse(secret);
        string[] keys = [CertificateKey, PrivateKey, AuthorityKey];
        string[] missing = [.. keys.Where(key => secret.Text(key).Length == 0)];
        return missing.Length == 0
            ? secret
            : throw new BlockedException(
                BlockReason.ForeignObject, $"The Secret {name} is missing {string.Join(" and ", missing)}.");
    }

    /// <summary>Throws <see cref="BlockedException"/> if the Secret exists, but was not created for this
    /// cluster.</summary>
    public static void RefuseForeign(V1Secret? secret, ClusterLayout layout)
    {
        if (secret is not null && secret.GetAnnotation(Names.ClusterUid) != layout.Uid)
        {
            throw new BlockedException(
                BlockReason.ForeignObject,
                $"The Secret {secret.Name()} already exists and does not belong to this cluster. " +
                "Delete it, or give the KvCluster another name.");
        }
    }

    /// <summary>Checks a Secret's certificate, key and CA, and returns the certificate's expiry; null without a Secret.
    /// </summary>
    /// <exception cref="BlockedException">The Secret's contents are unusable for TLS.</exception>
    public static DateTimeOffset? ValidateAndGetExpiry(V1Secret? leaf)
    {
        if (leaf is null)
            return null;

        // Without these checks, a bad Secret would show up only as unresponsive members.
        var certificate = new IssuedCertificate(leaf.Text(CertificateKey), leaf.Text(PrivateKey));
        foreach (string key in new[] { CertificateKey, AuthorityKey })
        {
            if (!HasCertificate(leaf, key))
            {
                throw new BlockedException(
                    BlockReason.ForeignObject, $"{key} in the Secret {leaf.Name()} is not a valid certificate.");
            }
        }

        if (!certificate.IsPair)
        {
            throw new BlockedException(
                BlockReason.ForeignObject,
                $"{PrivateKey} in the Secret {leaf.Name()} does not match {CertificateKey}.");
        }

        return certificate.NotAfter;
    }

    /// <summary>Returns the time by which a valid Secret's certificate should have been renewed; null if there is no
    /// Secret. Issuers renew after two thirds of a certificate's life, so a short-lived one is not late at once.
    /// </summary>
    public static DateTimeOffset? LateAt(V1Secret? leaf)
    {
        if (leaf is null)
            return null;
        var certificate = new IssuedCertificate(leaf.Text(CertificateKey), leaf.Text(PrivateKey));
        DateTimeOffset end = certificate.NotAfter;
        return end - new[] { (end - certificate.NotBefore) / 4, ExpiryWarningMax }.Min();
    }

    public static TlsCredentials? TrustOf(V1Secret? leaf) => leaf is null
        ? null
        : new TlsCredentials(leaf.Text(AuthorityKey), leaf.Text(CertificateKey), leaf.Text(PrivateKey));

    public static V1Secret Build(ClusterLayout layout, string name, Dictionary<string, string> texts) => new()
    {
        Metadata = layout.OwnedMetadata(name),
        Type = "Opaque",
        Data = texts.ToDictionary(text => text.Key, text => Encoding.UTF8.GetBytes(text.Value)),
    };

    /// <summary>Whether the Secret's value under the given key is valid PEM with at least one certificate.</summary>
    private static bool HasCertificate(V1Secret leaf, string key)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(leaf.Text(key));
        }
        catch (CryptographicException)
        {
            return false;
        }

        foreach (X509Certificate2 each in certificates)
            each.Dispose();
        return certificates.Count > 0;
    }
}
