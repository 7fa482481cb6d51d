using System.Collections;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>The leaves of a top-level bucket that a pass has yet to read, at one bit for each page of the file.
/// </summary>
internal sealed class UnreadLeaves(byte[] bucket, ulong highWater)
{
    private readonly BitArray _pages = new(checked((int)highWater));

    public uint Seed { get; } = RowChecksum.SeedOf(bucket);

    public bool Contains(PageId page) => page.Value < highWater && _pages[(int)page.Value];

    /// <summary>Returns false if the page is outside the file, or has been added before.</summary>
    public bool TryAdd(PageId page)
    {
        if (page.Value >= highWater || Contains(page))
            return false;
        _pages[(int)page.Value] = true;
        return true;
    }

    public bool TryTake(PageId page)
    {
        if (!Contains(page))
            return false;
        _pages[(int)page.Value] = false;
        return true;
    }

    /// <summary>Finds the bucket's root in any commit.</summary>
    public Page RootIn(CommittedState state)
    {
        Page page = state.GetPage(state.Meta.Root);
        for (int depth = 0; !page.IsLeaf && depth < DepthMax; depth++)
            page = state.GetPage(page.Child(page.SearchBranch(bucket)));
        bool isThere = false;
        int index = page.IsLeaf ? page.SearchLeaf(bucket, out isThere) : 0;
        if (!isThere || !page.IsBucket(index))
            state.ThrowCorrupt(page.Id, "the list of buckets is damaged");
        return BucketHeader.Parse(state, page.Id, page.LeafValue(index)).RootPage(state);
    }
}
