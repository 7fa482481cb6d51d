using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Identifies the database file behind a view. Installing a snapshot creates a new instance, so a reference
/// comparison detects that the file was replaced.</summary>
internal sealed class StoreFile(PageFile pages)
{
    public PageFile Pages => pages;

    /// <summary>The keys that were loaded while the file opened, until the store takes them.</summary>
    public IndexLoader? Loaded { get; set; }

    /// <summary>The rows of the latest commit. The commit thread replaces them, and any thread may read them.</summary>
    public RowList Rows { get; set; } = RowList.Empty;

    /// <summary>Finds the key that changed at a revision, for a message. A damaged row cannot say that itself.
    /// </summary>
    public Func<Revision, byte[]?>? KeyAt { get; set; }

    /// <summary>Used only on the commit thread.</summary>
    public SettingRows Settings { get; } = new(pages);

    /// <summary>The index of the last entry committed to the file. Used only on the commit thread.</summary>
    public ulong CommittedIndex { get; set; }
}
