using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>The checks of a single page. They need no walk that led to the page, so pages can be checked in any order.
/// </summary>
internal static class PageCheck
{
    /// <summary>Checks that the page's keys are sorted, and that a search from the root would find each of them.
    /// </summary>
    public static void RequireOrder(CommittedState state, in Page root, in Page page)
    {
        if (page.Count == 0)
        {
            if (!page.IsLeaf)
                state.ThrowCorrupt(page.Id, "the branch page has no children");
            return;
        }

        KeyRange range = FindRange(state, root, page);
        ReadOnlySpan<byte> key = [];
        for (int index = 0; index < page.Count; index++)
            key = range.CheckedKey(state, page, index, previous: key);
    }

    /// <summary>Returns a leaf's share of the <see cref="RowChecksum"/>.</summary>
    public static uint SumRows(in Page leaf, uint seed, IRowLoader? loader = null)
    {
        uint sum = 0;
        for (int index = 0; index < leaf.Count; index++)
        {
            ReadOnlySpan<byte> key = leaf.LeafKey(index);
            ReadOnlySpan<byte> value = leaf.LeafValue(index);
            uint term = RowChecksum.TermOf(seed, key, value, leaf.IsBucket(index));
            sum = unchecked(sum + term);
            loader?.Add(key, value, term);
        }

        return sum;
    }

    // Searches for the page's first key, and returns the range that the branches on the way allow.
    private static KeyRange FindRange(CommittedState state, scoped in Page root, scoped in Page page)
    {
        KeyRange range = KeyRange.All;
        if (page.Id == root.Id)
            return range;

        ReadOnlySpan<byte> first = page.IsLeaf ? page.LeafKey(0) : page.BranchKey(0);
        Page branch = root;
        for (int depth = 0; !branch.IsLeaf && depth <= DepthMax; depth++)
        {
            int index = branch.SearchBranch(first);
            if (index > 0)
                range = range.From(branch.BranchKey(index));
            if (index + 1 < branch.Count)
                range = range.To(branch.BranchKey(index + 1));
            if (branch.Child(index) == page.Id)
                return range;
            branch = state.GetPage(branch.Child(index));
        }

        state.ThrowCorrupt(page.Id, "element 0 is out of order");
        return default;
    }
}
