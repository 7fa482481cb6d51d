namespace Kv.Raft;

/// <summary>The type of a membership change. The values match raftpb.</summary>
public enum ConfChangeType
{
    AddNode = 0,
    RemoveNode = 1,
    UpdateNode = 2,
    AddLearnerNode = 3,
}

/// <summary>How a membership change is carried out. The values match raftpb.</summary>
public enum ConfChangeTransition
{
    /// <summary>Use a single step if at most one voter changes. Otherwise use joint consensus and leave it
    /// automatically.</summary>
    Auto = 0,

    /// <summary>Use joint consensus and leave it automatically.</summary>
    JointImplicit = 1,

    /// <summary>Use joint consensus until an empty change is proposed.</summary>
    JointExplicit = 2,
}

/// <summary>A change of one member, as etcd proposes it (raftpb.ConfChange).</summary>
/// <param name="Id">The proposer's request ID; opaque to Raft.</param>
/// <param name="Node">The member to change. None makes the change a no-op.</param>
/// <param name="Context">Opaque to Raft.</param>
public sealed record ConfChange(
    ulong Id,
    ConfChangeType Type,
    NodeId Node,
    ReadOnlyMemory<byte> Context = default)
{
    public ConfChangeV2 ToV2() =>
        new(ConfChangeTransition.Auto, [new ConfChangeSingle(Type, Node)], Context);
}

public readonly record struct ConfChangeSingle(ConfChangeType Type, NodeId Node);

/// <summary>A change of any number of members (raftpb.ConfChangeV2).</summary>
public sealed record ConfChangeV2(
    ConfChangeTransition Transition,
    IReadOnlyList<ConfChangeSingle> Changes,
    ReadOnlyMemory<byte> Context = default)
{
    /// <summary>The change that leaves joint consensus.</summary>
    public static ConfChangeV2 Leave { get; } = new(ConfChangeTransition.Auto, []);

    internal bool LeavesJoint => Transition == ConfChangeTransition.Auto && Changes.Count == 0;

    internal bool EntersJoint => Transition != ConfChangeTransition.Auto || Changes.Count > 1;

    internal bool AutoLeaves => Transition != ConfChangeTransition.JointExplicit;
}
