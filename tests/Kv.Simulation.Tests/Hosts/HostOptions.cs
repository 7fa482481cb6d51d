using Kv.Files.Log;
using Kv.Raft;
using Kv.Replication;
using Kv.Store.Watching;

namespace Kv.Simulation.Tests.Hosts;

/// <summary>The options shared by all members of a cluster.</summary>
/// <param name="Raft">The Raft options. Each member sets its own ID and random generator.</param>
internal sealed record HostOptions(
    LogOptions Log, CheckpointOptions Checkpoints, ReplicaOptions Replica, RaftOptions Raft)
{
    public WatchLimits Watches { get; init; } = WatchLimits.Default;

    /// <summary>Whether snapshots are sent as in etcd, where the page file is read after the message is built and can
    /// be ahead of the message's index.</summary>
    public bool SendsSnapshotsLate { get; init; }

    /// <summary>Whether a host whose process has died refuses connections. Otherwise it does not respond, like a
    /// machine without power.</summary>
    public bool RefusesWhenEnded { get; init; }

    /// <summary>A member's leader priority, by its ID.</summary>
    public Func<ulong, int> PriorityOf { get; init; } = static _ => 0;

    /// <summary>Null if members neither check nor repair their data.</summary>
    public CheckDriver? Repairs { get; init; }

    /// <summary>Null if all members have the same flags and start from fresh files.</summary>
    public HostHistory? History { get; init; }
}
