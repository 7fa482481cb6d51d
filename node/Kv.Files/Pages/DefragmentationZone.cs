namespace Kv.Files.Pages;

/// <summary>Selects the pages that a defragmentation round moves: runs of at least <paramref name="RunMin"/> pages that
/// start between <paramref name="From"/> and <paramref name="To"/>.</summary>
internal readonly record struct DefragmentationZone(DefragmentationGoal Goal, ulong From, ulong To, int RunMin)
{
    public static DefragmentationZone Thin => new(DefragmentationGoal.Repack, From: 0, To: 0, RunMin: 0);

    public bool Contains(PageId page) => page.Value >= From && page.Value < To;

    public static DefragmentationZone End(ulong from, int runMin) =>
        new(DefragmentationGoal.ClearEnd, from, ulong.MaxValue, runMin);

    public static DefragmentationZone Stretch(PageId from, PageId to) =>
        new(DefragmentationGoal.ClearStretch, from.Value, to.Value, RunMin: 1);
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
