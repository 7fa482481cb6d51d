using Kv.Raft;

namespace Kv.Replication;

/// <summary>One Raft output on its way through the WAL thread and the apply thread. The replica reuses the object when
/// both are done with it.</summary>
public sealed class RaftBatch
{
    public Output Output { get; } = new();

    /// <summary>The hard state to write after the entries; null if it has not changed.</summary>
    public HardState? HardState { get; internal set; }

    /// <summary>If set, the batch has no output, and replaces the WAL.</summary>
    internal LogRewrite? Rewrite { get; init; }

    /// <summary>The number of threads still using this batch. Only the replica accesses it.</summary>
    internal int Holders { get; set; }
}
