namespace Kv.Store.Leases;

/// <summary>Tracks when leases expire. Only the leader does this, and the state is not replicated. It is valid for one
/// term: each new leadership starts from the leases' checkpoints, even if the same member is re-elected.
/// <para>A renewal only updates the lease's expiry field, without a lock. The expiry loop keeps a heap of times at
/// which to check each lease. If the lease was renewed, the check is rescheduled. Otherwise a compare-and-swap marks it
/// as expired, so a lease is never both renewed and revoked.</para>
/// <para>Only the expiry loop may call <see cref="Promote"/>, <see cref="Demote"/>, <see cref="TakeExpired"/> and
/// <see cref="TakeCheckpoints"/>. The other public members are thread-safe.</para></summary>
public sealed class LeaseExpiryTracker
{
    internal const long Never = long.MaxValue;

    // The expiry value of a lease that is being revoked. It is earlier than any real time.
    private const long Ended = long.MinValue;

    private const int StaleKept = 1024;

    private readonly LeaseStore _leases;
    private readonly TimeProvider _time;
    private readonly LeaseExpiryOptions _options;
    private readonly long _start;
    private readonly PriorityQueue<Lease, long> _looks = new();
    private readonly CheckpointSchedule _checkpoints;
    private readonly Lock _lock = new();
    private List<Lease> _granted = []; // guarded by _lock
    private volatile bool _takesGrants;
    private ulong _term;
    private int _stale;
    private int _reign;

    public LeaseExpiryTracker(LeaseStore leases, TimeProvider time, LeaseExpiryOptions options)
    {
        _leases = leases;
        _time = time;
        _options = options;
        _start = time.GetTimestamp();
        _checkpoints = new CheckpointSchedule(leases, options);
        leases.ExpiryTracker = this;
    }

    /// <summary>The term for which expiry is being tracked; 0 if this member is not the leader.</summary>
    public ulong Term => Volatile.Read(ref _term);

    /// <summary>Whether there are no leases to track. Call only from the expiry loop.</summary>
    public bool IsIdle
    {
        get
        {
            lock (_lock)
                return _granted.Count == 0 && _looks.Count == 0;
        }
    }

    /// <summary>Entries in the heap, those of revoked leases included.</summary>
    internal int Looks => _looks.Count;

    private long Now => _time.GetElapsedTime(_start).Ticks;

    /// <summary>Starts tracking when this member becomes leader. Each lease gets its full or checkpointed TTL, plus
    /// <paramref name="extension"/> for clients to find the new leader. Expiries are spread out if too many would
    /// coincide.</summary>
    public void Promote(ulong term, TimeSpan extension)
    {
        Clear();

        // From now on new grants are reported, and the loop below finds existing leases. A lease may be seen both ways.
        _takesGrants = true;
        long now = Now;
        ulong previousTerm = _leases.TermBefore(term);
        _checkpoints.Begin(term, previousTerm, now);
        var leases = new List<(long Expiry, Lease Lease)>();
        foreach (Lease lease in _leases.Leases)
        {
            long left = LeaseCheckpoint.Decode(lease.RemainingTtl, previousTerm);
            long seconds = left > 0 ? left : lease.Ttl;
            lease.RenewalGap = Lease.Inherited;
            leases.Add((now + extension.Ticks + (seconds * TimeSpan.TicksPerSecond), lease));
        }

        leases.Sort(static (left, right) => left.Expiry != right.Expiry
            ? left.Expiry.CompareTo(right.Expiry)
            : left.Lease.Id.CompareTo(right.Lease.Id));
        long apart = TimeSpan.TicksPerSecond / _options.ExpiriesPerSecondMax;
        long earliest = 0;
        foreach ((long expiry, Lease lease) in leases)
        {
            long spread = Math.Max(expiry, earliest);
            earliest = spread + apart;
            lease.SetExpiry(spread);
            Schedule(lease, now);
        }

        Volatile.Write(ref _term, term);
    }

    /// <summary>Stops all expiry when this member loses leadership.</summary>
    public void Demote()
    {
        Clear();
        foreach (Lease lease in _leases.Leases)
            lease.SetExpiry(Never);
    }

    /// <summary>Adds expired leases to <paramref name="expired"/>, oldest first, up to the limit per pass. The caller
    /// must confirm leadership before it proposes to revoke them.</summary>
    public void TakeExpired(List<long> expired)
    {
        if (Term == 0)
            return;

        long now = Now;
        TakeGranted(now);
        DropStale();
        int taken = 0;
        while (taken < _options.ExpiredMax && _looks.TryPeek(out Lease? lease, out long at) && at <= now)
        {
            _looks.Dequeue();
            if (lease.IsRevoked)
                Interlocked.Decrement(ref _stale);
            if (lease.IsRevoked || !TryEnd(lease, now))
                continue;
            expired.Add(lease.Id);
            taken++;
            ScheduleCheck(lease, now + _options.RevokeRetry.Ticks);
        }
    }

    /// <summary>Adds the checkpoints that should be proposed now to <paramref name="due"/>. Their leases cannot be
    /// renewed until <see cref="OnCheckpointsApplied"/> is called.</summary>
    public void TakeCheckpoints(List<LeaseCheckpoint> due)
    {
        if (Term == 0)
            return;
        long now = Now;
        TakeGranted(now);
        _checkpoints.Take(now, due);
    }

    /// <summary>Reports that the checkpoints that were taken last have been applied.</summary>
    public void OnCheckpointsApplied() => _checkpoints.OnApplied();

    /// <summary>Renews a lease and returns its full TTL in <paramref name="ttl"/>, in seconds.</summary>
    /// <param name="term">The term in which this member's leadership is confirmed, or 0.</param>
    public LeaseRenewal Renew(long id, ulong term, out long ttl)
    {
        ttl = 0;
        if (term == 0 || term != Term)
            return LeaseRenewal.NotPrimary;
        if (!_leases.TryFind(id, out Lease? lease))
            return LeaseRenewal.NotFound;

        while (true)
        {
            long now = Now;
            long expiry = lease.Expiry;
            if (term != Term)
                return LeaseRenewal.NotPrimary; // leadership just changed; the expiry may be stale
            if (expiry <= now)
                return LeaseRenewal.NotFound;
            long renewed = now + (lease.Ttl * TimeSpan.TicksPerSecond);
            if (!lease.TrySetExpiry(renewed, expiry))
                continue;

            // The new expiry also keeps the lease alive while its checkpoint is being cleared.
            int gap = (int)Math.Clamp(((renewed - expiry) / TimeSpan.TicksPerSecond) + 1, 1, int.MaxValue);
            lease.RenewalGap = Math.Max(lease.RenewalGap, gap);
            if (_checkpoints.IsPending(lease) || lease.RemainingTtl != 0)
                return LeaseRenewal.MustClearCheckpoint;
            ttl = lease.Ttl;
            _options.Renewed?.Invoke();
            return LeaseRenewal.Renewed;
        }
    }

    /// <summary>Gets a lease's remaining and granted TTL. Meaningful only on the leader.</summary>
    public bool TryGetLifetime(long id, out LeaseLifetime life)
    {
        life = default;
        if (!_leases.TryFind(id, out Lease? lease))
            return false;
        long expiry = lease.Expiry;
        long remaining = expiry - Math.Min(Now, expiry);
        life = new LeaseLifetime(remaining / TimeSpan.TicksPerSecond, lease.Ttl);
        return true;
    }

    /// <summary>Returns all lease IDs sorted by expiry. On a follower, they are sorted by ID.</summary>
    public long[] IdsByRemainingTime()
    {
        var found = new List<(long Expiry, long Id)>();
        foreach (Lease lease in _leases.Leases)
            found.Add((lease.Expiry, lease.Id));
        found.Sort();

        long[] ids = new long[found.Count];
        for (int index = 0; index < ids.Length; index++)
            ids[index] = found[index].Id;
        return ids;
    }

    /// <summary>Called on the apply thread when a lease is granted.</summary>
    internal void OnGranted(Lease lease)
    {
        if (!_takesGrants)
            return;

        // Set the expiry before queueing the lease, because the expiry loop may read it immediately. Keep any value
        // that Promote has set.
        lease.TrySetExpiry(Now + (lease.Ttl * TimeSpan.TicksPerSecond), found: Never);
        lock (_lock)
            _granted.Add(lease);
    }

    /// <summary>Called on the apply thread when a lease is revoked. Its heap entry stays until it is due or too many
    /// entries are stale.</summary>
    internal void OnRevoked()
    {
        if (_takesGrants)
            Interlocked.Increment(ref _stale);
    }

    private void Clear()
    {
        Volatile.Write(ref _term, 0);
        _takesGrants = false;
        lock (_lock)
            _granted = [];
        _looks.Clear();
        _checkpoints.Clear();
        Interlocked.Exchange(ref _stale, 0);
        _reign++;
    }

    private void TakeGranted(long now)
    {
        List<Lease> granted;
        lock (_lock)
        {
            if (_granted.Count == 0)
                return;
            granted = _granted;
            _granted = [];
        }

        foreach (Lease lease in granted)
            Schedule(lease, now);
    }

    private void Schedule(Lease lease, long now)
    {
        if (lease.LeadershipEpoch == _reign)
            return; // already scheduled by Promote
        lease.LeadershipEpoch = _reign;
        ScheduleCheck(lease, NextCheckOf(lease, now));
        _checkpoints.Add(lease, now);
    }

    private void ScheduleCheck(Lease lease, long time) => _looks.Enqueue(lease, time);

    // The first renewal of a waiting lease brings its expiry forward, to no less than one TTL from now.
    private static long NextCheckOf(Lease lease, long now)
    {
        long latest = lease.IsWaiting ? now + (lease.Ttl * TimeSpan.TicksPerSecond) : Never;
        return Math.Min(latest, lease.Expiry);
    }

    /// <summary>Returns true if the lease has expired and should be revoked, including retries. Otherwise schedules a
    /// check at its expiry time.</summary>
    private bool TryEnd(Lease lease, long now)
    {
        while (true)
        {
            long expiry = lease.Expiry;
            if (expiry == Ended)
                return true;
            if (expiry > now)
            {
                ScheduleCheck(lease, NextCheckOf(lease, now));
                return false;
            }

            if (lease.TrySetExpiry(Ended, expiry))
                return true;
        }
    }

    private void DropStale()
    {
        int stale = Volatile.Read(ref _stale);
        if (stale <= StaleKept || stale <= _looks.Count / 2)
            return;

        var kept = new List<(Lease, long)>(_looks.Count);
        foreach ((Lease lease, long at) in _looks.UnorderedItems)
        {
            if (!lease.IsRevoked)
                kept.Add((lease, at));
        }

        _looks.Clear();
        _looks.EnqueueRange(kept);
        _checkpoints.DropRevoked();
        Interlocked.Add(ref _stale, -stale);
    }
}
