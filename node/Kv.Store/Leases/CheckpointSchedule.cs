namespace Kv.Store.Leases;

/// <summary>Schedules lease checkpoints, which replicate the remaining TTL so that a new leader need not restart it.
/// The renewal after a checkpoint costs a log entry, so only leases that seem abandoned get one.
/// <code>
/// the lease                               its first checkpoint in this term
/// was renewed in this term                when its next renewal is overdue
/// was granted in this term                after a quarter of its TTL
/// has a checkpoint from an earlier term   at once, because the next leader could not use that one
/// is from an earlier term, without one    after 2 s, because this term may be short too; limited to a few leases
/// </code>
/// Only <see cref="IsPending"/> and <see cref="OnApplied"/> are thread-safe.</summary>
internal sealed class CheckpointSchedule(LeaseStore leases, LeaseExpiryOptions options)
{
    private const long Second = TimeSpan.TicksPerSecond;
    private const long WaitMin = 2 * Second;
    private const int StepsPerTtl = 16;

    // Each of these leases that is still in use costs one log entry per leader change.
    private const int EarlyMax = 256;

    // Keeps repeated checkpoints to about 1,000 rows a second.
    private const long TicksPerRow = TimeSpan.TicksPerMillisecond;

    private readonly PriorityQueue<Lease, long> _due = new();
    private readonly List<LeaseCheckpoint> _batch = [];
    private (ulong Term, ulong PreviousTerm, long Start) _leadership;
    private int _earlyCount;

    // Batches are numbered, and at most one is not yet applied.
    private volatile int _taken;
    private volatile int _applied;

    private long IntervalMax => options.CheckpointInterval.GetValueOrDefault().Ticks;

    public void Clear()
    {
        _due.Clear();
        _earlyCount = 0;
        OnApplied();
    }

    public void Begin(ulong term, ulong previousTerm, long now) => _leadership = (term, previousTerm, now);

    public void Add(Lease lease, long now)
    {
        if (options.CheckpointInterval is not null)
            _due.Enqueue(lease, lease.RemainingTtl != 0 ? now : now + WaitMin);
    }

    public void DropRevoked()
    {
        var kept = new List<(Lease, long)>();
        foreach ((Lease lease, long at) in _due.UnorderedItems)
        {
            if (!lease.IsRevoked)
                kept.Add((lease, at));
        }

        _due.Clear();
        _due.EnqueueRange(kept);
    }

    /// <summary>Whether a checkpoint of this lease may still enter the log.</summary>
    public bool IsPending(Lease lease) => lease.CheckpointBatch > _applied;

    public void OnApplied() => _applied = _taken;

    /// <summary>Adds the next batch to <paramref name="due"/>. A batch is repeated until it is applied, because a
    /// proposal that timed out can still be committed.</summary>
    public void Take(long now, List<LeaseCheckpoint> due)
    {
        if (_applied == _taken)
        {
            _batch.Clear();
            while (_batch.Count < options.CheckpointsMax && _due.TryPeek(out Lease? lease, out long at) && at <= now)
            {
                _due.Dequeue();
                long expiry = lease.Expiry;
                if (!lease.IsRevoked && expiry > now)
                    _due.Enqueue(lease, Check(lease, expiry, now));
            }

            if (_batch.Count > 0)
                _taken++;
        }

        // The ID of a lease may have been granted again since the batch was taken.
        foreach (LeaseCheckpoint checkpoint in _batch)
        {
            bool isNew = leases.TryFind(checkpoint.Id, out Lease? lease) && lease.CheckpointBatch != _taken;
            due.Add(isNew ? checkpoint with { RemainingTtl = lease!.Ttl } : checkpoint);
        }
    }

    // Adds the lease to the batch if it needs a checkpoint. Returns the time of its next check. The table on this class
    // says when a lease's first checkpoint is due.
    private long Check(Lease lease, long expiry, long now)
    {
        int gap = lease.RenewalGap;
        long stored = lease.RemainingTtl;
        bool isEarly = gap == Lease.Inherited && stored == 0;
        long renewed = expiry - (lease.Ttl * Second);
        long from = gap switch
        {
            Lease.NeverRenewed => renewed + Math.Min(lease.Ttl * Second / 4, IntervalMax),
            Lease.Inherited when !isEarly || _earlyCount < EarlyMax => now,
            _ => renewed + Math.Max(lease.Ttl * Second / 2, gap * Second * 5 / 4) + Second,
        };
        if (from > now)
            return from;

        // A new leader gives each inherited lease some extra time. The checkpoint must not exceed that of the previous
        // term, because the extra time would otherwise add up over many leader changes.
        long remaining = (expiry - now + Second - 1) / Second;
        if (gap == Lease.Inherited && LeaseCheckpoint.Decode(stored, _leadership.PreviousTerm) is > 0 and var before)
            remaining = Math.Min(remaining, before);

        // A promoted standby gives each lease more than its TTL, to wait for the lease's client. That wait needs
        // checkpoints too, because each new leader would otherwise begin it again.
        bool isWait = lease.IsWaiting && remaining > lease.Ttl;
        var checkpoint = new LeaseCheckpoint(lease.Id, remaining, _leadership.Term) { IsWait = isWait };
        if ((remaining < lease.Ttl || isWait) && checkpoint.Encoded != stored && TryMarkPending(lease, expiry))
        {
            _batch.Add(checkpoint);
            _earlyCount += isEarly ? 1 : 0;
        }

        // The interval between checks starts short and grows with the age of this leader's term, so that checkpoints
        // record at least half of the time that passes even in a short term.
        long span = (isWait ? remaining : lease.Ttl) * Second;
        long step = Math.Min(now - _leadership.Start, Math.Min(span / StepsPerTtl, IntervalMax));
        return now + Math.Max(step, Math.Max(Second, leases.Count * TicksPerRow));
    }

    // A renewal sets the expiry and then reads the mark. So either it sees the mark, or this sees the new expiry.
    private bool TryMarkPending(Lease lease, long expiry)
    {
        lease.CheckpointBatch = _taken + 1;
        if (lease.Expiry == expiry)
            return true;
        lease.CheckpointBatch = 0;
        return false;
    }
}
