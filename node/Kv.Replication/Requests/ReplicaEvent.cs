using Kv.Raft;

namespace Kv.Replication;

/// <summary>An input event of a <see cref="Replica"/>. It is a tagged struct, so the inbox is a single array.
/// </summary>
public readonly record struct ReplicaEvent
{
    private ReplicaEvent(EventKind kind, object? subject, ulong number)
    {
        Kind = kind;
        Subject = subject;
        Number = number;
    }

    internal EventKind Kind { get; }

    internal object? Subject { get; }

    internal ulong Number { get; }

    /// <summary>A heartbeat interval has passed.</summary>
    public static ReplicaEvent Tick { get; } = new(EventKind.Tick, null, 0);

    /// <summary>Advances the election timer by this many ticks while there is no leader.</summary>
    public static ReplicaEvent SkipTicks(int count) => new(EventKind.SkipTicks, null, (ulong)count);

    /// <summary>Starts an election without waiting for the timeout.</summary>
    public static ReplicaEvent Campaign { get; } = new(EventKind.Campaign, null, 0);

    /// <summary>Only wakes the thread that waits for events.</summary>
    public static ReplicaEvent Nothing { get; } = new(EventKind.Nothing, null, 0);

    public static ReplicaEvent Propose(Proposal proposal) => new(EventKind.Propose, proposal, 0);

    public static ReplicaEvent ProposeChange(ConfProposal proposal) => new(EventKind.ProposeChange, proposal, 0);

    /// <summary>A message from another member. A <see cref="MessageType.Snapshot"/> is ignored; use
    /// <see cref="ReceivedSnapshot"/> for it.</summary>
    public static ReplicaEvent Received(Message message) => new(EventKind.Received, message, 0);

    /// <summary>A snapshot from the leader. Its database file must already be synced under its final name
    /// (<see cref="MemberFiles.ReceivedPageFile"/>) and validated (<see cref="SnapshotFiles.TryAdmit"/>).</summary>
    public static ReplicaEvent ReceivedSnapshot(Message message) => new(EventKind.ReceivedSnapshot, message, 0);

    /// <summary>A snapshot transfer has succeeded or failed.</summary>
    public static ReplicaEvent SnapshotSent(NodeId to, bool isSuccess) =>
        new(isSuccess ? EventKind.SnapshotSent : EventKind.SnapshotFailed, null, to.Value);

    /// <summary>A message to the given member was definitely lost.</summary>
    public static ReplicaEvent Unreachable(NodeId member) => new(EventKind.Unreachable, null, member.Value);

    /// <summary>The given member's host refused a connection.</summary>
    public static ReplicaEvent Refused(NodeId member) => new(EventKind.Refused, null, member.Value);

    public static ReplicaEvent Ask(StatusQuery query) => new(EventKind.Ask, query, 0);

    public static ReplicaEvent Read(ReadBatch batch) => new(EventKind.Read, batch, 0);

    public static ReplicaEvent Transfer(NodeId to) => new(EventKind.Transfer, null, to.Value);

    /// <summary>The WAL thread has persisted a batch.</summary>
    public static ReplicaEvent Persisted(RaftBatch batch) => new(EventKind.Persisted, batch, 0);

    /// <summary>The apply thread has applied a batch.</summary>
    public static ReplicaEvent Applied(RaftBatch batch) => new(EventKind.Applied, batch, 0);

    /// <summary>The apply thread has applied a membership change. Posted before the change's batch is reported as
    /// applied.</summary>
    public static ReplicaEvent ConfApplied(ulong index, ConfChangeV2 change) =>
        new(EventKind.ConfApplied, change, index);

    /// <summary>A snapshot is durable.</summary>
    public static ReplicaEvent SnapshotTaken => new(EventKind.SnapshotTaken, null, 0);

    internal static ReplicaEvent RewriteBegun(LogRewrite rewrite) => new(EventKind.RewriteBegun, rewrite, 0);

    internal static ReplicaEvent RewriteCommitted(LogRewrite rewrite) => new(EventKind.RewriteCommitted, rewrite, 0);
}

internal enum EventKind
{
    Nothing,
    Tick,
    Campaign,
    Propose,
    ProposeChange,
    Received,
    ReceivedSnapshot,
    SnapshotSent,
    SnapshotFailed,
    Unreachable,
    Refused,
    Ask,
    Read,
    Transfer,
    Persisted,
    Applied,
    ConfApplied,
    SnapshotTaken,
    SkipTicks,
    RewriteBegun,
    RewriteCommitted,
}
