namespace Kv.Replication;

/// <summary>The options of a replica. One tick is one heartbeat interval.</summary>
/// <param name="TickInterval">The duration of a tick.</param>
/// <param name="RequestTicksMax">The request timeout. etcd uses 5 s plus two election timeouts.</param>
/// <param name="ReadRetryTicks">The time after which an unanswered ReadIndex request is retried. etcd uses 500 ms.
/// </param>
/// <param name="CatchUpEntries">The number of entries before a snapshot that stay in memory, so that a slightly lagging
/// member does not need a snapshot.</param>
public sealed record ReplicaOptions(
    TimeSpan TickInterval, int RequestTicksMax, int ReadRetryTicks, ulong CatchUpEntries)
{
    private const ulong DefaultCatchUpEntries = 5000;

    /// <summary>As in <see cref="Raft.RaftOptions.ElectionTicks"/>.</summary>
    public int ElectionTicks { get; init; } = 10;

    /// <summary>The calls in progress on the member's disks. Without it, a stalled disk is not noticed.</summary>
    public Files.DiskActivity? Disk { get; init; }

    /// <summary>The maximum total size of the catch-up entries. If entries are large, fewer are kept.</summary>
    public long CatchUpBytesMax { get; set; } = 256 * 1024 * 1024;

    /// <summary>The maximum memory of a log that is kept for a slow follower or a silent voter. etcd's 10,000 entries
    /// last only 0.1 s at this node's throughput, so a follower that stalls that briefly would need a snapshot.
    /// </summary>
    public long SlowMemberBytesMax { get; set; } = 64 * 1024 * 1024;

    /// <summary>How long the log is kept for a voter that does not respond. A user who lowers the number of catch-up
    /// entries wants a short log, so it is then not kept.</summary>
    public TimeSpan SilentVoterKept { get; init; } =
        CatchUpEntries < DefaultCatchUpEntries ? TimeSpan.Zero : TimeSpan.FromMinutes(5);

    /// <summary>The size at which the log in memory is full. The member then takes entries from its peers only as fast
    /// as it applies them, and keeps none for a member that is receiving a snapshot.</summary>
    public long LogBytesMax { get; set; } = long.MaxValue;

    /// <summary>How long the entries after a snapshot are kept once it has been sent. etcd uses 30 s.</summary>
    public TimeSpan SnapshotKept { get; init; } = TimeSpan.FromSeconds(30);
}
