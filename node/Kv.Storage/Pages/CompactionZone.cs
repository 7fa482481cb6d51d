namespace Kv.Storage.Pages;

/// <summary>Selects the pages that a defragmentation round moves: runs of at least <paramref name="RunMin"/> pages that
/// start between <paramref name="From"/> and <paramref name="To"/>.</summary>
internal readonly record struct CompactionZone(CompactionGoal Goal, ulong From, ulong To, int RunMin)
{
    public static CompactionZone Thin => new(CompactionGoal.Repack, From: 0, To: 0, RunMin: 0);

    public bool Contains(PageId page) => page.Value >= From && page.Value < To;

    public static CompactionZone End(ulong from, int runMin) =>
        new(CompactionGoal.ClearEnd, from, ulong.MaxValue, runMin);

    public static CompactionZone Stretch(PageId from, PageId to) =>
        new(CompactionGoal.ClearStretch, from.Value, to.Value, RunMin: 1);
}

internal enum CompactionGoal
{
    /// <summary>Merges leaves that deletions have left sparse.</summary>
    Repack,

    /// <summary>Moves pages from the end of the file to lower positions.</summary>
    ClearEnd,

    /// <summary>Moves pages out of a range of the file.</summary>
    ClearStretch,
}
