namespace Kv.Files.Pages;

/// <summary>The disk has failed to read a page of a database file. A later read may work.</summary>
public sealed class UnreadablePageException(string path, PageId page, IOException cause)
    : IOException($"{path}, page {page}: {Finding}: {cause.Message}", cause.HResult)
{
    private const string Finding = "the disk cannot read the page";

    public PageId Page { get; } = page;

    public CorruptDataException Damage { get; } =
        new(DamagedPart.Database, $"{path}, page {page}", $"{Finding}: {cause.Message}") { MayBeCached = true };
}
