namespace Kv.Store;

/// <summary>A put or deletion of one key. <paramref name="KeyValue"/> is an encoded <c>mvccpb.KeyValue</c>; for a
/// deletion it has only key and mod_revision. The memory is managed and may be kept, but doing so keeps its whole chunk
/// alive (64 KiB, or more for a large value).</summary>
public readonly record struct Change(
    Revision Revision, bool IsDelete, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> KeyValue);
