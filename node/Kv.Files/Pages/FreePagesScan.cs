using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>Rebuilds the free list of a file that does not store one: every unreachable page is free. The scan checks
/// every element of every used page, so structural damage is found before the first write.</summary>
internal sealed class FreePagesScan
{
    private readonly CommittedState _state;
    private readonly FreePages _free;

    private FreePagesScan(CommittedState state, FreePages free)
    {
        _state = state;
        _free = free;
    }

    public static void Run(CommittedState state, FreePages free)
    {
        free.Add(new PageId(FirstDataPage), checked((int)(state.Meta.HighWater - FirstDataPage)));
        new FreePagesScan(state, free).Visit(state.Meta.Root, depth: 0, nesting: 0);
    }

    private void Visit(PageId id, int depth, int nesting)
    {
        var page = _state.GetPage(id);
        if (depth > DepthMax || nesting > NestingMax)
            _state.ThrowCorrupt(id, "the B+tree contains a cycle");
        if (!_free.TryTakeAt(id, page.PageCount))
            _state.ThrowCorrupt(id, "the page is referenced twice");

        if (page.IsLeaf)
        {
            VisitBuckets(page, nesting);
            return;
        }

        for (int index = 0; index < page.Count; index++)
        {
            page.BranchKey(index);
            Visit(page.Child(index), depth + 1, nesting);
        }
    }

    private void VisitBuckets(Page leaf, int nesting)
    {
        for (int index = 0; index < leaf.Count; index++)
        {
            leaf.LeafKey(index);
            var value = leaf.LeafValue(index);
            if (!leaf.IsBucket(index))
                continue;

            var header = BucketHeader.Parse(_state, leaf.Id, value);
            if (!header.IsInline)
                Visit(header.Root, depth: 0, nesting + 1);
        }
    }
}
