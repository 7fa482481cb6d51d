namespace Kv.Raft;

/// <summary>The state that a node persists besides its log: the current term, its vote in that term and the commit
/// index. The commit index is only a hint for restarts.</summary>
public readonly record struct HardState(ulong Term, NodeId Vote, ulong Commit);
