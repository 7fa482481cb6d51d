using Kv.Client.Tls;
using Kv.Server.Crypto;

namespace Kv.Server.Tls;

/// <summary>A CA bundle and a revocation list, which together decide whether a certificate is trusted.</summary>
/// <param name="Authorities">Null if the platform has verified the chain against the system's CAs.</param>
internal readonly record struct TrustFiles(TrustAnchors? Authorities, RevokedCertificates? Revoked)
{
    public ChainVerdict Verify(PresentedChain presented, VerifyOptions options)
    {
        foreach (ParsedCertificate certificate in CheckedWithoutPath(presented, options.Use))
        {
            if (Revoked?.FindFault(certificate) is { } revocation)
                return ChainVerdict.Refused(revocation);
        }

        if (Authorities is null)
            return new ChainVerdict(Fault: null, presented.Sent);

        ChainVerdict verdict = Authorities.Verify(
            presented, Revoked is null ? options : options with { FindRevocation = Revoked.FindFault });
        return verdict.Fault is null
            ? verdict
            : ChainVerdict.Refused($"tls: failed to verify certificate: {verdict.Fault}");
    }

    /// <summary>The certificates that must not be revoked, whichever path is found.</summary>
    private IEnumerable<ParsedCertificate> CheckedWithoutPath(PresentedChain presented, CertificateUse use)
    {
        // etcd refuses a caller that sends any revoked certificate, even one that no path needs. Without a bundle, no
        // search follows, because the certificates are the path that the platform has found.
        if (use != CertificateUse.Calling && Authorities is not null)
            return [presented.Leaf];

        // A root's own list does not revoke it. An entry with its serial number means a certificate that got the same
        // number, and every caller that sends the root would otherwise be locked out together with that certificate.
        return presented.Sent.Where(each => each == presented.Leaf || !each.IsSelfIssued);
    }
}
