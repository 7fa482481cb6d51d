using k8s.Models;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Access.Revocation;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration.Times;

namespace Kv.Operator.Access.Users;

/// <summary>Keeps the certificate of one KvUser, and its records in the cluster's register. A routine renewal leaves
/// the earlier certificates valid, for clients that load their Secret only when they start. Any other renewal revokes
/// all of them.</summary>
internal sealed class UserCertificates(RegisterSecret secret, V1KvUser user, DateTimeOffset now)
{
    private CertificateRecord? _new;

    /// <summary>Whether the user keeps certificates although nothing enforces its permissions.</summary>
    public required bool IsTolerated { get; init; }

    private CertificateRegister Register => secret.Register;

    /// <summary>Returns the certificate that the user's Secret must have, after recording it.</summary>
    /// <param name="held">What the Secret has now, which may be empty or damaged.</param>
    /// <param name="name">The common name; null for a user that logs in with a password.</param>
    /// <param name="isTooOld">Whether spec.renewAfter has passed.</param>
    /// <param name="isRequested">Whether the user's annotation asks for a new certificate.</param>
    public async Task<IssuedCertificate> KeepAsync(
        UserIssuer issuer,
        IssuedCertificate held,
        string? name,
        bool isTooOld,
        bool isRequested,
        CancellationToken token)
    {
        CertificateRecord? old = IsOwn(held) ? RecordOf(held) : null;
        bool isReusable = old is not null && !isTooOld && !isRequested && !Register.IsRevoked(old);
        IssuedCertificate kept = issuer.Keep(
            isReusable ? held : null, EtcdUser.NameOf(user), name, DurationText.Parse(user.Spec.RenewAfter), now);

        // A certificate from an earlier release has no record yet. And if the operator has stopped right after it wrote
        // the Secret, the certificate's predecessors are not revoked yet.
        if (old?.ExpiresAt > now)
        {
            Register.Add(old);
            Register.NoteDelivered(old, now);
        }

        if (kept != held)
        {
            // A standby's first certificate must not end the source's certificates, which clients use after a move.
            bool supersedes = old is null
                ? Register.Where(record => record.Holder == user.Uid() && !record.IsFromSource).Length > 0
                : isRequested || UserIssuer.NameIn(held) != (name ?? "");
            _new = RecordOf(kept) with { Supersedes = supersedes };
            if (!Register.TryAdd(_new))
            {
                throw new UserProblemException(
                    "TooManyCertificates",
                    $"The cluster's CA has issued {CertificateRegister.PerAuthorityMax} certificates that have not " +
                    "expired, which is the limit. Rotate the CA.");
            }
        }

        await secret.SaveAsync(token);
        return kept;
    }

    /// <summary>Call this method once the certificate is in the user's Secret.</summary>
    public Task NoteDeliveredAsync(IssuedCertificate certificate, CancellationToken token)
    {
        Register.NoteDelivered(RecordOf(certificate), now);
        return secret.SaveAsync(token);
    }

    /// <summary>Drops the record of a new certificate that the API server has refused to store, so that repeated
    /// attempts do not fill the register.</summary>
    public Task ForgetNewAsync(CancellationToken token)
    {
        Register.Forget(record => record == _new);
        return secret.SaveAsync(token);
    }

    // A certificate that was copied into the Secret from elsewhere must not be revoked together with this user.
    private bool IsOwn(IssuedCertificate held) =>
        held.IsPair && UserIssuer.NameIn(held) is var name && (name == "" || name == EtcdUser.NameOf(user));

    private CertificateRecord RecordOf(IssuedCertificate certificate) =>
        CertificateRecord.Of(certificate.Certificate, EtcdUser.NameOf(user), user.Uid()) with
        {
            IsTolerated = IsTolerated,
        };
}
