namespace Kv.Files.Pages;

/// <summary>Records which transaction allocated each page since the file was opened, at four bytes per page. A page
/// that was allocated and freed after an old reader started can then be reused while that reader is still open.
/// </summary>
internal sealed class PageAllocationTracker(ulong firstTransaction)
{
    private const int PagesPerChunk = 4096;

    private uint[]?[] _chunks = [];

    /// <summary>Returns the transaction that allocated the page, or 0 if that was before the file was opened.
    /// </summary>
    public ulong Get(PageId page)
    {
        ulong chunk = page.Value / PagesPerChunk;
        uint since = chunk < (ulong)_chunks.Length && _chunks[chunk] is { } known
            ? known[page.Value % PagesPerChunk]
            : 0;
        return since == 0 ? 0 : firstTransaction + since;
    }

    public void Set(PageId page, ulong transaction)
    {
        Invariant.Require(transaction > firstTransaction);
        int chunk = checked((int)(page.Value / PagesPerChunk));
        if (chunk >= _chunks.Length)
            Array.Resize(ref _chunks, Math.Max(chunk + 1, _chunks.Length * 2));

        // Clamp on overflow. Treating a page as older than it is only delays its reuse.
        uint since = (uint)Math.Min(transaction - firstTransaction, uint.MaxValue);
        (_chunks[chunk] ??= new uint[PagesPerChunk])[page.Value % PagesPerChunk] = since;
    }
}
