namespace Kv.Store.Leases;

/// <summary>The result of a lease renewal.</summary>
public enum LeaseRenewal
{
    /// <summary>The lease has its full TTL again.</summary>
    Renewed,

    /// <summary>The lease does not exist or has expired.</summary>
    NotFound,

    /// <summary>This member is not the leader. The renewal must go to the leader.</summary>
    NotPrimary,

    /// <summary>The lease has a checkpoint or is about to get one, from which a new leader would continue. Apply a
    /// checkpoint of 0 to clear it, then retry.</summary>
    MustClearCheckpoint,
}
