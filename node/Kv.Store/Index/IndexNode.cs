namespace Kv.Store;

/// <summary>A node of the key index. It summarizes its subtree, so that counting can skip whole subtrees.</summary>
internal abstract class IndexNode
{
    // A leaf's keys or a branch's separators. This is a mutable struct, so it must be a field.
    public PackedKeys Keys = new();

    /// <summary>No key in the subtree has changed after this revision. Reads at this revision or later need only the
    /// slots, not the history.</summary>
    public long NewestMain;

    /// <summary>What the subtree's keys take in the store.</summary>
    public KeyUsage Usage;

    /// <summary>The number of keys in the subtree that are not deleted.</summary>
    public long Live => Usage.Keys;
}
