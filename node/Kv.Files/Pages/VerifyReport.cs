namespace Kv.Files.Pages;

/// <summary>The result of <see cref="PageFile.Verify"/>. Page counts include overflow pages.</summary>
public sealed record VerifyReport(
    IReadOnlyList<PageFault> Faults,
    long PageCount,
    long FreePageCount,
    long BucketCount,
    long KeyCount)
{
    public bool IsClean => Faults.Count == 0;

    /// <summary>For <see cref="PageFileOptions.EarlierPass"/>. Null if the structure is damaged.</summary>
    public FilePassResult? Pass { get; init; }
}

/// <summary>A problem with a page, or with a run of pages that starts at <paramref name="Page"/>.</summary>
public readonly record struct PageFault(PageId Page, string Finding)
{
    public override string ToString() => $"page {Page}: {Finding}";
}
