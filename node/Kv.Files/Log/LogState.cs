namespace Kv.Files.Log;

/// <summary>The term, vote and commit index as stored in the WAL (raftpb.HardState).</summary>
public readonly record struct LogState(ulong Term, ulong Vote, ulong Commit);
