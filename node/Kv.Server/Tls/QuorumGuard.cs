using Kv.Client.Tls;
using Kv.Server.Crypto;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Tls;

/// <summary>Decides which changed files apply to the open connections between members. A CA bundle or a revocation
/// list that rejects this member's own certificate is a mistake, or half of a change. The other members probably have
/// the same file and similar certificates, so applying it would close all their connections and cost the quorum.
/// </summary>
/// <param name="findFault">Returns why the files refuse a chain, or null.</param>
internal sealed class QuorumGuard(Func<ShownChain, TrustFiles, string?> findFault, ILogger log)
{
    // Each version of a file is logged once, although it is checked every second for every connection.
    private TrustAnchors? _loggedAuthorities;
    private RevokedCertificates? _loggedList;

    /// <summary>Returns the files by which a connection is judged from now on. Each file is decided by itself, so that
    /// a wrong list does not delay the removal of a CA, nor the other way around.</summary>
    /// <param name="applied">The files by which the connection was last judged.</param>
    /// <param name="wanted">The member's current files.</param>
    /// <param name="serving">The member's certificate for incoming connections.</param>
    /// <param name="calling">The member's certificate for outgoing connections.</param>
    public TrustFiles Choose(TrustFiles applied, TrustFiles wanted, TlsIdentity? serving, TlsIdentity? calling)
    {
        List<ShownChain> own = [];
        if (serving is not null)
            own.Add(ShownChain.OfOwn(serving, CertificateUse.Serving));
        if (calling is not null)
            own.Add(ShownChain.OfOwn(calling, CertificateUse.Calling));

        TrustFiles withBundle = applied with { Authorities = wanted.Authorities };
        if (withBundle != applied && IsBundleSafe(applied, withBundle, own))
            applied = withBundle;

        TrustFiles withList = applied with { Revoked = wanted.Revoked };
        return withList != applied && IsListSafe(withList, own) ? withList : applied;
    }

    private bool IsBundleSafe(TrustFiles before, TrustFiles files, List<ShownChain> own)
    {
        string? fault =
            own.Select(chain => FindFaultOfBundle(chain, before, files)).FirstOrDefault(each => each is not null);
        if (fault is null)
            return true;

        if (_loggedAuthorities != files.Authorities)
            TlsLog.BundleRejectsOwnCertificate(log, fault);
        _loggedAuthorities = files.Authorities;
        return false;
    }

    private bool IsListSafe(TrustFiles files, List<ShownChain> own)
    {
        string? fault = own.Select(chain => FindFaultOfList(chain, files)).FirstOrDefault(each => each is not null);
        if (fault is null)
            return true;

        if (_loggedList != files.Revoked)
            TlsLog.ListRejectsOwnCertificate(log, fault);
        _loggedList = files.Revoked;
        return false;
    }

    // The bundle is not to blame for a revocation that already applied before the bundle changed.
    private string? FindFaultOfBundle(ShownChain chain, TrustFiles before, TrustFiles files)
    {
        bool wasRevoked = FindFaultOfList(chain, before) is not null;
        return findFault(chain, wasRevoked ? files with { Revoked = null } : files);
    }

    // The list is not to blame for a fault that the chain also has without the list.
    private string? FindFaultOfList(ShownChain chain, TrustFiles files)
    {
        string? fault = findFault(chain, files);
        return fault == findFault(chain, files with { Revoked = null }) ? null : fault;
    }
}
