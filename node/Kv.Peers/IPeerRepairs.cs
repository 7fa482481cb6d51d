using Kv.Raft;
using Kv.Replication;
using Kv.Store;

namespace Kv.Peers;

/// <summary>Serves the requests of peers that have found damage or a hash mismatch. etcd has no such requests.
/// <see cref="RepairProtocol"/> describes the protocol.</summary>
public interface IPeerRepairs
{
    /// <summary>Checks this member's rows against its checksum, and its hash at a revision against the majority's.
    /// Returns false if this member is damaged, in which case it begins its own repair.</summary>
    /// <param name="revision">0 for the current one, and null to check only the rows.</param>
    Task<bool> CheckAsync(long? revision, CancellationToken cancellationToken);

    StateReport ReportStates();

    /// <summary>Serves a <see cref="RepairStep.Barrier"/>. Returns null if no entry was committed in time.</summary>
    Task<ulong?> CommitBarrierAsync();

    /// <summary>Opens a snapshot of the database for a peer that is repairing itself. Returns null if this member is
    /// damaged too.</summary>
    Task<StoreSnapshot?> OpenDatabaseAsync(NodeId member);
}
