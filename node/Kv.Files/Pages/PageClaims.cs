using System.Collections;

namespace Kv.Files.Pages;

/// <summary>Detects a page whose damaged overflow count makes it overlap another page of the same commit. The row
/// checksum would still match, but the file would not open. A page may be added more than once.</summary>
internal sealed class PageClaims(CommittedState state)
{
    private readonly BitArray _first = new(checked((int)state.Meta.HighWater));
    private readonly BitArray _overflow = new((int)state.Meta.HighWater);

    public void Add(PageId id)
    {
        int count = state.GetPage(id).PageCount;
        int start = (int)id.Value;
        for (int page = start; page < start + count; page++)
        {
            if (page == start ? _overflow[page] : _first[page])
                state.ThrowCorrupt(new PageId((ulong)page), "the page is referenced twice");
            (page == start ? _first : _overflow)[page] = true;
        }
    }
}
