namespace Kv.Store;

/// <summary>A key's latest revision, and the location of its older revisions if it has any.</summary>
internal struct KeySlot
{
    public const int NoPast = -1;
    public const long DeletedVersion = -1;

    public long Main;
    public long Created;

    /// <summary>The key's version at this revision, or <see cref="DeletedVersion"/>.</summary>
    public long Version;
    public int Sub;

    /// <summary>Index in the <see cref="PastTable"/>, or <see cref="NoPast"/>.</summary>
    public int Past;

    public readonly bool IsLive => Version != DeletedVersion;

    /// <summary>Whether the key has old revisions or a tombstone, which a compaction might drop.</summary>
    public readonly bool HasPast => Past != NoPast || !IsLive;

    public readonly KeyState State => new(new Revision(Main, Sub), Created, Version);
}
