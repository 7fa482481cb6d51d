namespace Kv.Files.Pages;

/// <summary>The number of a page: its offset in the file divided by the page size.</summary>
public readonly record struct PageId(ulong Value)
{
    /// <summary>The free list page ID in a meta page when no free list is stored.</summary>
    public static PageId None => new(ulong.MaxValue);

    public override string ToString() => Value.ToString(System.Globalization.CultureInfo.InvariantCulture);
}
