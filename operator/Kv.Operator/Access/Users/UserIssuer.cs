using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;
using Kv.Operator.Access.Certificates;

namespace Kv.Operator.Access.Users;

/// <summary>Issues the client certificates of KvUsers.</summary>
/// <param name="Authority">The cluster's CA, which signs the certificates; null if the operator does not issue
/// them.</param>
/// <param name="Bundle">The CAs that clients must trust; null without TLS.</param>
internal sealed record UserIssuer(AuthorityState? Authority, string? Bundle)
{
    private const int RenewalsPerLife = 100;

    /// <summary>The UID of the KvCluster, which the serial numbers name as their site.</summary>
    public string ClusterUid { get; init; } = "";

    /// <summary>Returns a value that changes when the trusted CAs or the signing CA change. The value can be compared
    /// only within this process, because .NET's string hashes differ between processes.</summary>
    public string Fingerprint() => $"{Bundle?.GetHashCode()} {Authority?.Current.Certificate.GetHashCode()}";

    /// <summary>Returns the user's present certificate if it has the right name and needs no renewal, and otherwise
    /// issues a new certificate.</summary>
    /// <param name="held">The present certificate; null to force a new one.</param>
    /// <param name="user">The name of the etcd user.</param>
    /// <param name="name">The common name; null if the user logs in with a password and needs the certificate only for
    /// the TLS handshake. etcd's JSON gateway refuses a client whose certificate has a common name.</param>
    /// <param name="renewAfter">The age at which the user's spec wants a new certificate; null for the usual
    /// age.</param>
    public IssuedCertificate Keep(
        IssuedCertificate? held, string user, string? name, TimeSpan? renewAfter, DateTimeOffset now)
    {
        if (Authority is null)
        {
            throw new UserProblemException(
                "NoAuthority",
                "The operator cannot issue a certificate for this KvUser, because the cluster requires client " +
                "certificates from another issuer. Use spec.tls.client.users of the cluster.");
        }

        if (held is { IsPair: true })
        {
            bool hasRightName = NameIn(held) == (name ?? "");
            if (hasRightName && Authority.StillServes(held, [], now))
                return held;
        }

        IssuedCertificate signer = Authority.Signer;
        return signer.Issue(name, [], now, LifeOf(renewAfter), signer.NewSerial(user, ClusterUid));
    }

    // Every certificate is recorded until it expires, so one user with frequent renewals must not fill the register.
    private static TimeSpan LifeOf(TimeSpan? renewAfter) => renewAfter is { } age
        ? TimeSpan.FromDays(Math.Clamp(age.TotalDays * RenewalsPerLife, 1, AuthorityPlan.LeafLife.TotalDays))
        : AuthorityPlan.LeafLife;

    public static string NameIn(IssuedCertificate leaf)
    {
        using var certificate = X509Certificate2.CreateFromPem(leaf.Certificate);
        return CertificateNames.CommonName(certificate) ?? "";
    }
}
