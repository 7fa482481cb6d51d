namespace Kv.Files.Log;

/// <summary>The member and cluster that a WAL belongs to. Written at the start of each segment.</summary>
public readonly record struct LogMetadata(ulong NodeId, ulong ClusterId);
