namespace Kv.Store;

/// <summary>Why a caller's permissions are checked. A check before the log may be stricter than the one after it.
/// </summary>
internal enum CheckPurpose
{
    /// <summary>To serve a call. It gets only the rights of <see cref="AuthView.IntendedRoles"/>.</summary>
    Call,

    /// <summary>To propose a transaction. It is also refused if etcd might refuse it; see
    /// <see cref="AuthPermissions.MayEtcdRefuse"/>.</summary>
    TxnProposal,

    /// <summary>To apply an entry. Every member must come to the same result.</summary>
    Entry,
}
