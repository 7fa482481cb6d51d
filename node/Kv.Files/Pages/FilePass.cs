using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>One pass over a commit. It checks every element of every used page, adds up the <see cref="RowChecksum"/>,
/// finds the unreachable pages, and passes rows to the loader.
/// <para>In a store that has been in use, the order of the tree is random on the disk. So the pass has two phases. The
/// <i>survey</i> follows only the branches, which are about one page in a hundred, and notes where the leaves are. The
/// <i>sweep</i> then reads those in the order of the file.</para></summary>
internal sealed class FilePass
{
    // How far the disk reads ahead of the sweep. Only longer runs of free pages are skipped.
    private const long AheadBytes = 4 << 20;
    private const long AheadStepBytes = 512 << 10;

    // Each has a bitmap. etcd has fewer buckets, and the survey reads any further ones.
    private const int SweptBucketsMax = 16;

    private readonly CommittedState _state;
    private readonly FilePassOptions _options;
    private readonly FreePages _unreachable = new();
    private readonly Stack<(PageId Page, Tree Tree, int Depth)> _surveying = new();
    private readonly List<(Tree Tree, UnreadLeaves Leaves)> _swept = [];
    private ulong _nextPage;
    private long _loadedUntil;

    public FilePass(CommittedState state, FilePassOptions options)
    {
        (_state, _options) = (state, options);
        _unreachable.Add(new PageId(FirstDataPage), checked((int)(state.Meta.HighWater - FirstDataPage)));
        Survey(state.Meta.Root, new Tree(name: [], nesting: 0, loader: null), depth: 0);
    }

    /// <summary>The sum of the rows that have been read so far.</summary>
    public uint Sum { get; private set; }

    /// <summary>The offset in the file that the sweep has reached.</summary>
    public long Position => (long)_nextPage * _state.Meta.PageSize;

    /// <summary>Runs the rest of the pass.</summary>
    /// <exception cref="CorruptDataException">The structure of the file is damaged.</exception>
    public FilePassResult Finish()
    {
        while (Step())
            _options.Cancellation.ThrowIfCancellationRequested();
        return new FilePassResult(_state, Sum, _unreachable);
    }

    /// <summary>Runs only the survey, for a caller that reads the remaining leaves itself.</summary>
    public UnreadLeaves[] FinishSurvey()
    {
        while (TrySurveyNext())
            _options.Cancellation.ThrowIfCancellationRequested();
        return [.. _swept.Select(static bucket => bucket.Leaves)];
    }

    /// <summary>Reads at most one page with its overflow pages. Returns false if none was left.</summary>
    public bool Step() => TrySurveyNext() || TrySweepNext();

    private bool TrySurveyNext()
    {
        if (!_surveying.TryPop(out (PageId Page, Tree Tree, int Depth) next))
            return false;
        if (!next.Tree.TryLeaveForSweep(next.Page, next.Depth))
            Visit(Claim(next.Page), next.Tree, next.Depth);
        return true;
    }

    private unsafe bool TrySweepNext()
    {
        for (; _nextPage < _state.Meta.HighWater; _nextPage++)
        {
            var id = new PageId(_nextPage);
            foreach ((Tree tree, UnreadLeaves leaves) in _swept)
            {
                if (!leaves.TryTake(id))
                    continue;
                LoadAheadOf(Position);
                Page leaf = Claim(id);
                LoadAheadOf(Position + (long)leaf.Bytes);
                CpuCache.Prefetch(leaf.Start + leaf.Bytes, _state.Meta.PageSize); // most often the next leaf
                Visit(leaf, tree, tree.LeafDepth);
                return true;
            }
        }

        return false;
    }

    private void LoadAheadOf(long offset)
    {
        long until = Math.Min(offset + AheadBytes - (offset % AheadStepBytes), _state.Meta.Length);
        if (until <= _loadedUntil)
            return;
        long from = Math.Max(_loadedUntil, Position);
        _state.View.Load(from, until - from);
        _loadedUntil = until;
    }

    // The hint lets the disk read a branch's children in parallel, and keeps the kernel from reading their neighbors.
    private void Survey(PageId page, Tree tree, int depth)
    {
        if (page.Value < _state.Meta.HighWater)
            ReadAhead.Load(_state, (long)page.Value, count: 1);
        _surveying.Push((page, tree, depth));
    }

    private Page Claim(PageId id)
    {
        Page page = _state.GetPage(id);
        if (!_unreachable.TryTakeAt(id, page.PageCount))
            _state.ThrowCorrupt(id, "the page is referenced twice");
        _options.OnProgress?.Invoke((long)page.Bytes);
        return page;
    }

    private void Visit(in Page page, Tree tree, int depth, bool isInline = false)
    {
        if (depth > DepthMax || tree.Nesting > NestingMax)
            _state.ThrowCorrupt(page.Id, "the B+tree contains a cycle");
        if (depth == 0)
            tree.Root = page;

        // The branches above the page have passed the probe already.
        PageCheck.RequireOrder(_state.Unprobed, tree.Root, page);
        _options.OnPage?.Invoke(page, isInline);
        if (page.IsLeaf)
        {
            VisitLeaf(page, tree, depth);
            return;
        }

        for (int index = page.Count - 1; index >= 0; index--)
        {
            if (!tree.TryLeaveForSweep(page.Child(index), depth + 1))
                Survey(page.Child(index), tree, depth + 1);
        }
    }

    private void VisitLeaf(in Page leaf, Tree tree, int depth)
    {
        // All leaves of a tree have the same depth, so the first one shows which children the survey need not read.
        bool isFirstOfMany = tree.Leaves is null && depth > 0;
        if (isFirstOfMany && tree.IsTopLevel && _swept.Count < SweptBucketsMax)
        {
            tree.LeafDepth = depth;
            tree.Leaves = new UnreadLeaves(tree.Name, _state.Meta.HighWater);
            _swept.Add((tree, tree.Leaves));
        }

        if (tree.IsSummed)
            Sum = unchecked(Sum + PageCheck.SumRows(leaf, tree.Seed, tree.Loader));
        for (int index = 0; index < leaf.Count; index++)
        {
            ReadOnlySpan<byte> value = leaf.LeafValue(index);
            if (leaf.IsBucket(index))
                VisitBucket(leaf.LeafKey(index), BucketHeader.Parse(_state, leaf.Id, value), tree);
        }
    }

    private void VisitBucket(ReadOnlySpan<byte> name, BucketHeader header, Tree parent)
    {
        bool isLoaded = parent.Nesting == 0 && _options.Loader is { } loader && name.SequenceEqual(loader.Bucket);
        var tree = new Tree(name.ToArray(), parent.Nesting + 1, isLoaded ? _options.Loader : null);
        if (header.IsInline)
            Visit(header.RootPage(_state), tree, depth: 0, isInline: true);
        else
            Survey(header.Root, tree, depth: 0);
    }

    /// <summary>The tree of one bucket. The list of the top-level buckets has the nesting 0.</summary>
    private sealed class Tree(byte[] name, int nesting, IRowLoader? loader)
    {
        public byte[] Name => name;

        public int Nesting => nesting;

        public IRowLoader? Loader => loader;

        public uint Seed { get; } = RowChecksum.SeedOf(name);

        public bool IsTopLevel => nesting == 1;

        public bool IsSummed => nesting <= 1;

        public Page Root { get; set; }

        /// <summary>Null while the survey reads the leaves too.</summary>
        public UnreadLeaves? Leaves { get; set; }

        public int LeafDepth { get; set; }

        // A page that cannot be added is damage, which a visit reports.
        public bool TryLeaveForSweep(PageId page, int depth) =>
            Leaves is not null && depth == LeafDepth && Leaves.TryAdd(page);
    }
}
