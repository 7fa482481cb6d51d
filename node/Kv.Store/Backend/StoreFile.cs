using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Identifies the database file behind a view. Installing a snapshot creates a new instance, so a reference
/// comparison detects that the file was replaced.</summary>
internal sealed class StoreFile(PageFile pages)
{
    public PageFile Pages => pages;

    /// <summary>The index of the last entry committed to the file. Used only on the commit thread.</summary>
    public ulong CommittedIndex { get; set; }
}
