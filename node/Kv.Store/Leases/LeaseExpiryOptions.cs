namespace Kv.Store.Leases;

/// <summary>Options for lease expiry and checkpoints on the leader.</summary>
public sealed record LeaseExpiryOptions
{
    /// <summary>The maximum number of leases revoked per pass. Each pass confirms the leadership again.
    /// </summary>
    public int ExpiredMax { get; init; } = 2000;

    /// <summary>How long to wait before retrying the revocation of an expired lease.</summary>
    public TimeSpan RevokeRetry { get; init; } = TimeSpan.FromSeconds(7);

    /// <summary>A new leader spreads expiries to at most this many per second, which is below the revocation rate.
    /// </summary>
    public int ExpiriesPerSecondMax { get; init; } = 25_000;

    /// <summary>The time between checkpoints of a long lease that is not renewed; null disables checkpoints.</summary>
    public TimeSpan? CheckpointInterval { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Called for each renewal, on the renewing thread. Must be fast.</summary>
    public Action? Renewed { get; init; }

    /// <summary>The maximum number of leases in one checkpoint request.</summary>
    public int CheckpointsMax { get; init; } = 1000;
}
