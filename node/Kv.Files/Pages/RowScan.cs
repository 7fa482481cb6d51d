using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>The keys of a bucket from <paramref name="From"/> up to, but without, <paramref name="End"/>.</summary>
/// <param name="Bucket">Empty for the root.</param>
internal sealed record RowSlice(byte[] Bucket, byte[] From, byte[] End)
{
    public bool Contains(ReadOnlySpan<byte> key) => key.SequenceCompareTo(End) < 0 && key.SequenceCompareTo(From) >= 0;

    public Page RootPage(CommittedState state)
    {
        Page page = state.GetPage(state.Meta.Root);
        if (Bucket.Length == 0)
            return page;
        for (int depth = 0; !page.IsLeaf && depth < DepthMax; depth++)
            page = state.GetPage(page.Child(page.SearchBranch(Bucket)));
        bool isThere = false;
        int index = page.IsLeaf ? page.SearchLeaf(Bucket, out isThere) : 0;
        if (!isThere || !page.IsBucket(index))
            state.ThrowCorrupt(page.Id, "the list of buckets is damaged");
        return BucketHeader.Parse(state, page.Id, page.LeafValue(index)).RootPage(state);
    }
}

/// <summary>Adds up the checksum of a slice's rows, and checks that a search would find each of them.</summary>
/// <param name="visit">Sees each page before it is read.</param>
/// <param name="readsAhead">Whether pages may be touched before the visitor has seen them.</param>
internal sealed class RowScan(CommittedState state, RowSlice slice, Action<PageId>? visit, bool readsAhead)
{
    private readonly uint _seed = RowChecksum.SeedOf(slice.Bucket);
    private ReadAhead _ahead;

    public uint Sum { get; private set; }

    /// <summary>The size of the leaves that were read.</summary>
    public long Bytes { get; private set; }

    public void Run()
    {
        Page root = slice.RootPage(state);
        if (root.Id.Value != 0) // an inline bucket lies in a page of the root
            visit?.Invoke(root.Id);
        Scan(root, KeyRange.All, depth: 0);
    }

    private void Scan(Page page, KeyRange range, int depth)
    {
        if (depth > DepthMax)
            state.ThrowCorrupt(page.Id, "the B+tree contains a cycle");
        ReadOnlySpan<byte> key = [];
        for (int index = 0; index < page.Count; index++)
        {
            key = range.CheckedKey(state, page, index, previous: key);
            if (!page.IsLeaf)
                ScanChild(page, index, range, depth);
            else if (slice.Contains(key))
                Sum = unchecked(Sum + RowChecksum.TermOf(_seed, key, page.LeafValue(index), page.IsBucket(index)));
        }

        Bytes += page.IsLeaf ? (long)page.Bytes : 0;
    }

    private void ScanChild(Page branch, int index, KeyRange range, int depth)
    {
        bool isLast = index == branch.Count - 1;
        if ((index > 0 && branch.BranchKey(index).SequenceCompareTo(slice.End) >= 0)
            || (!isLast && branch.BranchKey(index + 1).SequenceCompareTo(slice.From) <= 0))
        {
            return;
        }

        range = index > 0 ? range.From(branch.BranchKey(index)) : range;
        visit?.Invoke(branch.Child(index));
        Page child = state.GetPage(branch.Child(index));
        if (readsAhead)
            _ahead.OnChild(state, branch, index, child);
        Scan(child, isLast ? range : range.To(branch.BranchKey(index + 1)), depth + 1);
    }
}
