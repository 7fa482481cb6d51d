namespace Kv.Client.Tls;

/// <summary>Searches for a path from a presented certificate to a trust anchor, by the rules of Go's crypto/x509.
/// <code>
///   leaf ──► intermediate ──► anchor       An arrow means "has as its issuer's name, and is signed by".
/// </code>
/// The search is depth-first, and tries every certificate with the right name, so a renewed or cross-signed CA works
/// in any order. Key IDs only decide which candidate is tried first. One object makes one search.</summary>
internal sealed class PathSearch(TrustAnchors anchors, PresentedChain presented, VerifyOptions options)
{
    // Go's limit. A candidate costs at most one signature check, so this also limits the work and the path's length.
    private const int CandidatesMax = 100;

    // Go's limit since 1.24. An attacker can factor a shorter key, and then act as its owner.
    private const int RsaBitsMin = 1024;

    private const string UnknownAuthority = "x509: certificate signed by unknown authority";
    private const string TooManyCandidates =
        "x509: signature check attempts limit reached while verifying certificate chain";

    private readonly DateTime _now = TimeProvider.System.GetUtcNow().UtcDateTime;
    private readonly List<ParsedCertificate> _path = [presented.Leaf];
    private readonly NameConstraintCheck _nameConstraints = new();
    private int _candidatesTried;

    // The first reason for which a real issuer or a whole path was rejected. It says more than "unknown authority".
    private string? _firstFault;

    public ChainVerdict Run()
    {
        // As in Go, a malformed certificate fails the handshake even if no path needs it.
        if (presented.Sent.FirstOrDefault(each => each.Defect is not null) is { } malformed)
            return ChainVerdict.Refused(malformed.Defect!);

        ParsedCertificate leaf = presented.Leaf;
        if (leaf.KeyType == KeyType.Other)
            return ChainVerdict.Refused("tls: certificate contains an unsupported type of public key");
        if ((FindOwnFault(leaf) ?? options.FindRevocation?.Invoke(leaf)) is { } fault)
            return ChainVerdict.Refused(fault);

        bool isTrusted = anchors.Contains(leaf) ? IsWholePathValid() : TryCompletePath();
        if (isTrusted)
            return new ChainVerdict(Fault: null, _path);
        if (_candidatesTried > CandidatesMax)
            return ChainVerdict.Refused(TooManyCandidates);
        return ChainVerdict.Refused(_firstFault ?? UnknownAuthority);
    }

    /// <summary>Extends the path up to an anchor. If that fails, the path is left as it was.</summary>
    private bool TryCompletePath()
    {
        ParsedCertificate child = _path[^1];
        foreach ((ParsedCertificate candidate, bool isAnchor) in CandidatesFor(child))
        {
            if (++_candidatesTried > CandidatesMax)
                return false;
            if (!CanExtendPath(candidate, isAnchor))
                continue;

            _path.Add(candidate);
            if (isAnchor ? IsWholePathValid() : TryCompletePath())
                return true;
            _path.RemoveAt(_path.Count - 1);
        }

        return false;
    }

    private IEnumerable<(ParsedCertificate Candidate, bool IsAnchor)> CandidatesFor(ParsedCertificate child)
    {
        foreach (ParsedCertificate anchor in LikeliestFirst(anchors.WithSubject(child.Issuer), child))
            yield return (anchor, true);

        IEnumerable<ParsedCertificate> intermediates = presented.Sent.Skip(1).Concat(presented.Installed)
            .Where(each => each.Subject == child.Issuer);
        foreach (ParsedCertificate intermediate in LikeliestFirst(intermediates, child))
            yield return (intermediate, false);
    }

    // Matching key IDs come first, then pairs in which one ID is missing, and differing IDs come last.
    private static IEnumerable<ParsedCertificate> LikeliestFirst(
        IEnumerable<ParsedCertificate> candidates, ParsedCertificate child) => candidates
        .OrderBy(candidate => (
            Differs: candidate.SubjectKeyId != child.AuthorityKeyId,
            HasBoth: candidate.SubjectKeyId.Length > 0 && child.AuthorityKeyId.Length > 0));

    private bool CanExtendPath(ParsedCertificate candidate, bool isAnchor)
    {
        if (candidate.Defect is not null)
            return Passes(candidate.Defect);

        if (ClosesLoop(candidate))
            return false;

        ParsedCertificate child = _path[^1];
        if (!Passes(child.Signature.AlgorithmFault) || !anchors.Signatures.IsSignedBy(candidate, child))
            return false;

        return Passes(FindOwnFault(candidate))
            && Passes(FindFaultAsIssuer(candidate, isAnchor))
            && Passes(isAnchor ? FindRevocationOfAnchor(candidate) : options.FindRevocation?.Invoke(candidate));
    }

    /// <summary>CAs that have cross-signed each other form a loop. A candidate is already in the path if a certificate
    /// there has its subject, its key and its alternative names.</summary>
    private bool ClosesLoop(ParsedCertificate candidate)
    {
        foreach (ParsedCertificate earlier in _path.Where(candidate.HasSubjectAndKeyOf))
        {
            if (earlier.EncodedNames == candidate.EncodedNames)
                return true;

            // If only one of the two has alternative names, Go does not look at the rest of the path, and can then
            // spend all its attempts in a loop. A search that did better would accept chains that etcd refuses.
            if (earlier.EncodedNames is null || candidate.EncodedNames is null)
                return false;
        }

        return false;
    }

    private string? FindOwnFault(ParsedCertificate certificate)
    {
        if (certificate.UnhandledCriticalExtension is { } id)
            return $"x509: unhandled critical extension {id}";
        if (certificate.RsaBits < RsaBitsMin)
            return $"crypto/rsa: {certificate.RsaBits}-bit keys are insecure";
        bool isCurrent = certificate.NotBefore <= _now && _now <= certificate.NotAfter;
        return isCurrent || options.IgnoresDates ? null : "x509: certificate has expired or is not yet valid";
    }

    private string? FindFaultAsIssuer(ParsedCertificate issuer, bool isAnchor)
    {
        // A certificate from before version 3 cannot say that it is a CA. Only the bundle can make it one.
        bool isAuthority = issuer.IsAuthority || (isAnchor && issuer.PredatesExtensions);
        if (!isAuthority || !issuer.MaySignCertificates)
            return "x509: certificate is not authorized to sign other certificates";

        int intermediatesBelow = _path.Count - 1;
        return intermediatesBelow > issuer.PathLengthMax
            ? "x509: too many intermediates for path length constraint"
            : null;
    }

    /// <summary>A bundle often has an issuing CA together with the CAs above it. The issuing CA is no longer trusted if
    /// it is revoked, or if all of its issuers in the bundle are. A root is never revoked by its own list, because an
    /// entry with the root's serial number means a certificate that got the same number.</summary>
    private string? FindRevocationOfAnchor(ParsedCertificate anchor)
    {
        if (options.FindRevocation is null)
            return null;

        List<ParsedCertificate> level = [anchor];
        HashSet<string> visitedNames = [];
        while (level.Count > 0 && !level.Exists(each => each.IsSelfIssued))
        {
            List<ParsedCertificate> unrevoked = level.FindAll(each => options.FindRevocation(each) is null);
            if (unrevoked.Count == 0)
                return options.FindRevocation(level[0]);
            level = [.. unrevoked.Select(each => each.Issuer).Where(visitedNames.Add).SelectMany(anchors.WithSubject)];
        }

        return null;
    }

    /// <summary>Checks the restrictions that a CA puts on all certificates below it.</summary>
    private bool IsWholePathValid()
    {
        if (!_path.TrueForAll(each => each.AllowsUse(options.Use)))
            return Passes("x509: certificate specifies an incompatible key usage");
        return Passes(_nameConstraints.FindFault(_path)) && Passes(PolicyCheck.FindFault(_path));
    }

    /// <summary>Returns whether there is no fault, and remembers the first fault for the verdict.</summary>
    private bool Passes(string? fault)
    {
        _firstFault ??= fault;
        return fault is null;
    }
}
