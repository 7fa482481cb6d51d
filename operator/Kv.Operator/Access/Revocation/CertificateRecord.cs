using System.Security.Cryptography.X509Certificates;

namespace Kv.Operator.Access.Revocation;

/// <summary>What the operator must remember of a client certificate in order to revoke it after its Secret is gone.
/// The property names are stored, so they must never change.</summary>
/// <param name="Issuer">The name of the CA, in DER and Base64.</param>
/// <param name="Serial">The serial number, in hexadecimal.</param>
/// <param name="User">The etcd user for which the certificate was issued.</param>
internal sealed record CertificateRecord(string Issuer, string Serial, DateTimeOffset ExpiresAt, string User)
{
    /// <summary>The <see cref="Holder"/> of the certificates for spec.tls.client.users.</summary>
    public const string ClusterSpec = "spec";

    /// <summary>The UID of the KvUser, or <see cref="ClusterSpec"/>. It is null for a record from another site or from
    /// a backup, until a KvUser with the same etcd user claims the record.</summary>
    public string? Holder { get; init; }

    /// <summary>The time from which the members must refuse the certificate, which may be in the future.</summary>
    public DateTimeOffset? RevokedAt { get; init; }

    /// <summary>Whether the holder's other certificates must be revoked once this one is in the holder's Secret.
    /// </summary>
    public bool Supersedes { get; init; }

    /// <summary>Whether the holder keeps its certificates although nothing enforces its permissions, because it has
    /// had a certificate since before the operator checked that.</summary>
    public bool IsTolerated { get; init; }

    /// <summary>Whether the record comes from the cluster that this cluster has followed as a standby.</summary>
    public bool IsFromSource { get; init; }

    /// <summary>Whether only a standby has revoked this certificate of its source. The source decides which of its own
    /// certificates work, so the next copy of its register replaces such a record.</summary>
    public bool IsProvisional { get; init; }

    /// <param name="pem">A valid certificate.</param>
    public static CertificateRecord Of(string pem, string user, string holder)
    {
        using var certificate = X509Certificate2.CreateFromPem(pem);
        string issuer = Convert.ToBase64String(certificate.IssuerName.RawData);
        return new(issuer, certificate.SerialNumber, certificate.NotAfter.ToUniversalTime(), user) { Holder = holder };
    }
}
