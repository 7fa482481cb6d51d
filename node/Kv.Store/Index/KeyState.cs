namespace Kv.Store;

/// <summary>A key's metadata at one revision. It locates the key's row, and has every KeyValue field except the key,
/// value and lease.</summary>
internal readonly record struct KeyState(Revision Modified, long Created, long Version);
