namespace Kv.Store;

/// <summary>An uncommitted put or delete in any bucket except "key".</summary>
internal readonly record struct PendingOperation(
    StoreBucket Bucket, bool IsDelete, PendingBytes Key, PendingBytes Value);
