namespace Kv.Store;

/// <summary>A key's metadata at one revision. It locates the key's row, and has every KeyValue field except the key,
/// value and lease.</summary>
internal readonly record struct KeyState(RowId Row, long Created, long Version)
{
    /// <summary>A state whose row is not encoded yet, and so has no checksum.</summary>
    public KeyState(Revision modified, long created, long version)
        : this(new RowId(modified.Main, (int)modified.Sub, Checksum: 0), created, version)
    {
    }

    public Revision Modified => Row.Revision;
}
