using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;
using Kv.Operator.Access.Certificates;

namespace Kv.Operator.Access.Users;

/// <summary>Issues the client certificates of KvUsers.</summary>
/// <param name="Authority">Null unless the operator is the issuer.</param>
/// <param name="Bundle">The CAs that clients must trust; null without TLS.</param>
internal sealed record UserIssuer(AuthorityState? Authority, string? Bundle)
{
    /// <summary>Changes with the CAs. It is valid only within this process.</summary>
    public string Fingerprint() => $"{Bundle?.GetHashCode()} {Authority?.Current.Certificate.GetHashCode()}";

    /// <summary>Returns the held certificate if it is still good, and otherwise a new one.</summary>
    /// <param name="name">The common name; null if the user logs in with a password and needs the certificate only for
    /// the TLS handshake. etcd's JSON gateway refuses a client whose certificate has a common name.</param>
    public IssuedCertificate Keep(IssuedCertificate? held, string? name, DateTimeOffset now)
    {
        if (Authority is null)
        {
            throw new UserProblemException(
                "NoAuthority",
                "The cluster requires client certificates from an issuer other than the operator, which therefore " +
                "cannot issue one. Use spec.tls.client.users of the cluster.");
        }

        return held is { IsPair: true } && NameIn(held) == (name ?? "") && Authority.StillServes(held, [], now)
            ? held
            : Authority.Signer.Issue(name, [], now, AuthorityPlan.LeafLife, RandomNumberGenerator.GetBytes(16));
    }

    private static string NameIn(IssuedCertificate leaf)
    {
        using var certificate = X509Certificate2.CreateFromPem(leaf.Certificate);
        return CertificateNames.CommonName(certificate) ?? "";
    }
}
