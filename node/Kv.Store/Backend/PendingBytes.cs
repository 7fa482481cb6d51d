namespace Kv.Store;

/// <summary>The location of a byte range in a <see cref="PendingArena"/>.</summary>
internal readonly record struct PendingBytes(int Chunk, int Offset, int Length);
