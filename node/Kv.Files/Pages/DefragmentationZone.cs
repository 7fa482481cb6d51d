namespace Kv.Files.Pages;

/// <summary>Selects the pages that a defragmentation round moves: runs that start between
/// <paramref name="From"/> and <paramref name="To"/>.</summary>
internal readonly record struct DefragmentationZone(DefragmentationGoal Goal, ulong From, ulong To)
{
    public static DefragmentationZone Thin => new(DefragmentationGoal.Repack, From: 0, To: 0);

    public bool Contains(PageId page) => page.Value >= From && page.Value < To;

    public static DefragmentationZone End(ulong from) => new(DefragmentationGoal.ClearEnd, from, ulong.MaxValue);

    public static DefragmentationZone Stretch(PageId from, PageId to) =>
        new(DefragmentationGoal.ClearStretch, from.Value, to.Value);
}

internal enum DefragmentationGoal
{
    /// <summary>Merges leaves that deletions have left sparse.</summary>
    Repack,

    /// <summary>Moves pages from the end of the file to lower positions.</summary>
    ClearEnd,

    /// <summary>Moves pages out of a range of the file.</summary>
    ClearStretch,
}
