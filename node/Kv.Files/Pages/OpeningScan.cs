using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>The only pass over a file that is opened for writing. It checks every element of every used page, adds up
/// the <see cref="RowChecksum"/>, finds the unreachable pages, and passes rows to the loader. So damage is found before
/// the first write, and a file that is larger than the memory is read once.</summary>
internal sealed class OpeningScan(CommittedState state, IRowLoader? loader)
{
    private ReadAhead _ahead;

    public FreePages Unreachable { get; } = new();

    public uint Sum { get; private set; }

    public void Run()
    {
        Unreachable.Add(new PageId(FirstDataPage), checked((int)(state.Meta.HighWater - FirstDataPage)));
        Visit(Claim(state.Meta.Root), new Tree(Nesting: 0, RowChecksum.SeedOf([]), null), KeyRange.All, depth: 0);
    }

    private Page Claim(PageId id)
    {
        Page page = state.GetPage(id);
        if (!Unreachable.TryTakeAt(id, page.PageCount))
            state.ThrowCorrupt(id, "the page is referenced twice");
        return page;
    }

    private void Visit(Page page, Tree tree, KeyRange range, int depth)
    {
        if (depth > DepthMax || tree.Nesting > NestingMax)
            state.ThrowCorrupt(page.Id, "the B+tree contains a cycle");
        if (!page.IsLeaf && page.Count == 0)
            state.ThrowCorrupt(page.Id, "the branch page has no children");
        ReadOnlySpan<byte> key = [];
        for (int index = 0; index < page.Count; index++)
        {
            key = range.CheckedKey(state, page, index, previous: key);
            if (page.IsLeaf)
            {
                VisitRow(page, index, key, tree);
                continue;
            }

            Page child = Claim(page.Child(index));
            _ahead.OnChild(state, page, index, child);
            KeyRange below = index > 0 ? range.From(key) : range;
            Visit(child, tree, index + 1 < page.Count ? below.To(page.BranchKey(index + 1)) : below, depth + 1);
        }
    }

    private void VisitRow(in Page leaf, int index, ReadOnlySpan<byte> key, Tree tree)
    {
        ReadOnlySpan<byte> value = leaf.LeafValue(index);
        if (tree.IsSummed)
        {
            uint term = RowChecksum.TermOf(tree.Seed, key, value, leaf.IsBucket(index));
            Sum = unchecked(Sum + term);
            tree.Loader?.Add(key, value, term);
        }

        if (!leaf.IsBucket(index))
            return;
        var header = BucketHeader.Parse(state, leaf.Id, value);
        bool isLoaded = tree.Nesting == 0 && loader is not null && key.SequenceEqual(loader.Bucket);
        var nested = new Tree(tree.Nesting + 1, RowChecksum.SeedOf(key), isLoaded ? loader : null);
        if (nested.IsSummed || !header.IsInline)
            Visit(header.IsInline ? header.RootPage(state) : Claim(header.Root), nested, KeyRange.All, depth: 0);
    }

    private sealed record Tree(int Nesting, uint Seed, IRowLoader? Loader)
    {
        public bool IsSummed => Nesting <= 1;
    }
}
