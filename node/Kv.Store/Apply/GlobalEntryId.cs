namespace Kv.Store;

/// <summary>Identifies a log entry uniquely across clusters.</summary>
public readonly record struct GlobalEntryId(ulong ClusterId, ulong Index);
