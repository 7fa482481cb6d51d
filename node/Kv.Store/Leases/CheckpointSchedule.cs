namespace Kv.Store.Leases;

/// <summary>Schedules lease checkpoints, which replicate the remaining TTL so that a new leader need not restart it.
/// Each lease longer than the checkpoint interval gets one per interval.</summary>
internal sealed class CheckpointSchedule(LeaseExpiryOptions options)
{
    private readonly PriorityQueue<Lease, long> _due = new();

    public void Clear() => _due.Clear();

    public void Add(Lease lease, long now)
    {
        if (options.CheckpointInterval is { } interval && lease.Ttl * TimeSpan.TicksPerSecond > interval.Ticks)
            _due.Enqueue(lease, now + interval.Ticks);
    }

    public void Take(long now, List<LeaseCheckpoint> due)
    {
        for (int taken = 0; taken < options.CheckpointsMax && _due.TryPeek(out Lease? lease, out long at) && at <= now;)
        {
            _due.Dequeue();
            long expiry = lease.Expiry;
            if (lease.IsRevoked || expiry <= now)
                continue; // revoked or expired

            Add(lease, now);
            long remaining = (expiry - now + TimeSpan.TicksPerSecond - 1) / TimeSpan.TicksPerSecond;
            if (remaining >= lease.Ttl)
                continue; // just renewed
            due.Add(new LeaseCheckpoint(lease.Id, remaining));
            taken++;
        }
    }
}
