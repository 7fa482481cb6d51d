namespace Kv.Raft;

/// <summary>A point-in-time copy of a node's state, for metrics, the Status call and tests.</summary>
/// <param name="Peers">On the leader, the progress of every member including itself; otherwise empty.</param>
public sealed record RaftStatus(
    NodeId Id,
    HardState HardState,
    SoftState SoftState,
    ulong Applied,
    EntryId LastEntry,
    ConfState Conf,
    NodeId TransferTo,
    IReadOnlyList<PeerStatus> Peers);

/// <summary>A member's replication progress, as the leader sees it.</summary>
/// <param name="Match">The last index known to be durable on the member.</param>
/// <param name="Next">The next index to send.</param>
/// <param name="IsActive">Whether the member has responded since the last quorum check.</param>
/// <param name="PendingSnapshot">In Snapshot state, the index of the snapshot being sent.</param>
public sealed record PeerStatus(
    NodeId Id,
    bool IsLearner,
    ProgressState State,
    ulong Match,
    ulong Next,
    bool IsActive,
    bool IsPaused,
    ulong PendingSnapshot,
    int InflightCount);
