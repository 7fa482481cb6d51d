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
        // etcd refuses a caller that sends any revoked certificate, even one that no path needs.
        if (use == CertificateUse.Calling)
            return presented.Sent;

        // No search follows, because these certificates are the path that the platform has found.
        if (Authorities is null)
            return presented.Sent.Where(each => each == presented.Leaf || !each.IsSelfIssued);
        return [presented.Leaf];
    }
}
