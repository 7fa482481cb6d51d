using Kv.Raft;
using Kv.Store;

namespace Kv.Peers;

/// <summary>What a member does for peers that have found damage. etcd has no such requests.</summary>
public interface IPeerRepairs
{
    /// <summary>Checks this member's rows against its checksum, and its hash at a revision against the majority's.
    /// Returns false if it is damaged, and then repairs itself.</summary>
    /// <param name="revision">0 for the current one, and null to check only the rows.</param>
    Task<bool> CheckAsync(long? revision, CancellationToken cancellationToken);

    /// <summary>Opens the database for a member that repairs itself. Returns null if this one is damaged too.</summary>
    Task<StoreSnapshot?> OpenDatabaseAsync(NodeId member);
}
