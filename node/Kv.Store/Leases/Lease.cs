namespace Kv.Store.Leases;

/// <summary>One lease. <see cref="LeaseStore"/> updates its replicated state (TTL, checkpoint and keys) on the apply
/// thread. Its expiry time exists only on the leader and is managed by <see cref="LeaseExpiryTracker"/>.</summary>
internal sealed class Lease(long id, long loggedTtl, long ttl, long remainingTtl)
{
    /// <summary>The <see cref="RenewalGap"/> of a lease that was granted in this term and not yet renewed.</summary>
    public const int NeverRenewed = 0;

    /// <summary>The <see cref="RenewalGap"/> of a lease from an earlier term that was not yet renewed.</summary>
    public const int Inherited = -1;

    private long _remainingTtl = remainingTtl;
    private int _renewalGap;
    private int _checkpointBatch;
    private bool _isRevoked;

    // In ticks of the leader's clock. Request threads and the expiry loop update it with interlocked operations.
    private long _expiry = LeaseExpiryTracker.Never;

    public long Id { get; } = id;

    /// <summary>The TTL in seconds from the log entry. This is the value that is stored.</summary>
    public long LoggedTtl { get; } = loggedTtl;

    /// <summary>The effective TTL in seconds: the logged TTL, raised to this member's minimum.</summary>
    public long Ttl { get; } = ttl;

    /// <summary>The last checkpoint as it is stored; see <see cref="LeaseCheckpoint"/>. 0 if there has been no
    /// checkpoint since the last renewal.</summary>
    public long RemainingTtl
    {
        get => Volatile.Read(ref _remainingTtl);
        set => Volatile.Write(ref _remainingTtl, value);
    }

    /// <summary>Whether a promotion has given the lease more than its TTL, until its first renewal.</summary>
    public bool IsWaiting => RemainingTtl > Ttl;

    /// <summary>The longest time between two renewals that this leader has seen, in seconds.</summary>
    public int RenewalGap
    {
        get => Volatile.Read(ref _renewalGap);
        set => Volatile.Write(ref _renewalGap, value);
    }

    /// <summary>The number of the last batch with a checkpoint of this lease. Setting it is a full barrier.</summary>
    public int CheckpointBatch
    {
        get => Volatile.Read(ref _checkpointBatch);
        set => Interlocked.Exchange(ref _checkpointBatch, value);
    }

    public bool IsRevoked
    {
        get => Volatile.Read(ref _isRevoked);
        set => Volatile.Write(ref _isRevoked, value);
    }

    public long Expiry => Volatile.Read(ref _expiry);

    /// <summary>The start of the list of attached keys in the <see cref="AttachedKeys"/>.</summary>
    public int FirstKey { get; set; } = AttachedKeys.None;

    public int KeyCount { get; set; }

    /// <summary>No attached key is outside these inclusive bounds. They are null if no key is attached.</summary>
    public (byte[]? Low, byte[]? High) Bounds { get; set; }

    /// <summary>The permissions that covered all keys at their last check, if that is worth remembering.</summary>
    public object? CoveredBy { get; set; }

    /// <summary>The keys attached since then are among this many at the start of the list.</summary>
    public int NewKeyCount { get; set; }

    /// <summary>Identifies the leadership period in which this member scheduled the lease's expiry. Used only by the
    /// expiry loop.</summary>
    public int LeadershipEpoch { get; set; }

    /// <summary>Sets the expiry time if it still equals <paramref name="found"/>.</summary>
    public bool TrySetExpiry(long expiry, long found) =>
        Interlocked.CompareExchange(ref _expiry, expiry, found) == found;

    public void SetExpiry(long expiry) => Interlocked.Exchange(ref _expiry, expiry);
}
