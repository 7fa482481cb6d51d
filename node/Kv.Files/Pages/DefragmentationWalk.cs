namespace Kv.Files.Pages;

/// <summary>One step of defragmentation. It walks the committed tree in key order and marks pages dirty if they are in
/// the target zone or are sparsely filled. The commit then writes them and their ancestors elsewhere. Branch pages give
/// the positions of their children, so the walk reads few pages that it does not move. It stops at a work limit and
/// returns a resume position.</summary>
internal sealed class DefragmentationWalk(
    WriteTransaction transaction,
    DefragmentationZone zone,
    int pagesMax,
    HashSet<byte[]> nesting)
{
    private const int ReadsPerMove = 4;
    private const double FillPercent = 0.9;

    // Leaves are repacked if that saves at least one page in this many.
    private const int SavedPart = 4;

    // The resume position: one key for each level of bucket nesting, starting at the root bucket.
    private List<byte[]> _resume = [];
    private byte[] _topLevel = [];
    private int _reads;

    public int MovedPages { get; private set; }

    /// <summary>Returns the position at which the next step resumes, or null if the walk is complete.</summary>
    public List<byte[]>? Run(List<byte[]> resume)
    {
        _resume = resume;
        var meta = transaction.State.Meta;
        bool isDone = WalkTree(transaction.Root, BucketHeader.At(meta.Root, meta.Sequence), level: 0, hasBuckets: true);
        return isDone ? null : _resume;
    }

    private bool WalkTree(WriteBucket bucket, BucketHeader header, int level, bool hasBuckets)
    {
        var root = transaction.State.GetPage(header.Root);
        int height = 0;
        for (var page = root; !page.IsLeaf && height < PageLayout.DepthMax; height++)
            page = transaction.State.GetPage(page.Child(0));

        Consider(bucket.Tree, default, depth: 0, root.Id);
        return WalkPage(new Place(bucket, level, height, hasBuckets), root, depth: 0);
    }

    private bool WalkPage(in Place place, Page page, int depth)
    {
        _reads++;
        if (page.IsLeaf)
            return WalkLeaf(place, page);

        bool isAboveLeaves = depth + 1 == place.Height;
        if (isAboveLeaves && zone.Goal == DefragmentationGoal.Repack)
        {
            if (IsEnough(place.Level, page.BranchKey(0)))
            {
                SetResume(place.Level, page.BranchKey(0));
                return false;
            }

            Repack(place.Bucket, page, depth + 1);
        }

        var ahead = default(ReadAhead);
        for (int index = page.SearchBranch(ResumeKey(place.Level)); index < page.Count; index++)
        {
            var key = page.BranchKey(index);
            if (isAboveLeaves && zone.Goal != DefragmentationGoal.Repack && IsEnough(place.Level, key))
            {
                SetResume(place.Level, key);
                return false;
            }

            var child = page.Child(index);
            if (zone.Goal == DefragmentationGoal.ClearEnd && zone.Contains(child))
                ahead.OnChild(transaction.State, page, index, transaction.State.GetPage(child));
            Consider(place.Bucket.Tree, key, depth + 1, child);
            if (isAboveLeaves && !place.HasBuckets)
                continue;
            if (!WalkPage(place, transaction.State.GetPage(child), depth + 1))
                return false;
        }

        return true;
    }

    private bool WalkLeaf(in Place place, Page leaf)
    {
        if (!place.HasBuckets)
            return true;

        int level = place.Level;
        for (int index = leaf.SearchLeaf(ResumeKey(level), out _); index < leaf.Count; index++)
        {
            if (!leaf.IsBucket(index))
                continue;

            var name = leaf.LeafKey(index);
            if (!name.SequenceEqual(ResumeKey(level)))
                ForgetBelow(level);
            var header = BucketHeader.Parse(transaction.State, leaf.Id, leaf.LeafValue(index));
            if (header.IsInline || !place.Bucket.TryOpenBucket(name, out var bucket))
                continue;

            if (!WalkTree(bucket, header, level + 1, MayHaveBuckets(level, name)))
            {
                SetResume(level, name);
                return false;
            }

            ForgetBelow(level);
        }

        return true;
    }

    /// <summary>Whether a bucket may have nested buckets. The first round reads every leaf and records which top-level
    /// buckets do. Nested buckets created later can be ignored, because new pages already get the lowest free
    /// positions.</summary>
    private bool MayHaveBuckets(int level, ReadOnlySpan<byte> name)
    {
        if (level == 0)
            _topLevel = name.ToArray();
        else
            nesting.Add(_topLevel);
        return level > 0 || zone.Goal == DefragmentationGoal.Repack || nesting.Contains(_topLevel);
    }

    private void Consider(WriteTree tree, ReadOnlySpan<byte> key, int depth, PageId id)
    {
        if (!zone.Contains(id))
            return;

        int count = transaction.State.GetPage(id).PageCount;
        _reads++;
        if (!TryChooseDestination(id, count, out var destination))
            return;

        var node = tree.Unpack(key, depth);
        if (node.Page != id)
            transaction.State.ThrowCorrupt(id, "the keys of the parent pages do not lead to this page");
        node.Destination = destination;
        MovedPages += count;
    }

    /// <summary>Marks runs of single-page leaves under <paramref name="branch"/> to be merged and split again, if they
    /// are sparse enough to save pages.</summary>
    private void Repack(WriteBucket bucket, Page branch, int depth)
    {
        int first = 0;
        ulong bytes = 0;
        var ahead = default(ReadAhead);
        for (int index = 0; index <= branch.Count; index++)
        {
            var leaf = index < branch.Count ? transaction.State.GetPage(branch.Child(index)) : default;
            if (index < branch.Count)
                ahead.OnChild(transaction.State, branch, index, leaf);
            if (index < branch.Count && leaf.IsLeaf && leaf.PageCount == 1)
            {
                bytes += leaf.FilledBytes();
                continue;
            }

            RepackLeaves(bucket, branch, depth, first..index, bytes);
            first = index + 1;
            bytes = 0;
        }

        _reads += branch.Count;
    }

    private void RepackLeaves(WriteBucket bucket, Page branch, int depth, Range leaves, ulong bytes)
    {
        (int first, int count) = leaves.GetOffsetAndLength(branch.Count);
        int needed = (int)(bytes / (transaction.PageSize * FillPercent)) + 1;
        if (needed > count - Math.Max(1, count / SavedPart))
            return;

        bucket.FillPercent = FillPercent;
        for (int index = first; index < first + count; index++)
            bucket.Tree.Unpack(branch.BranchKey(index), depth).IsToJoin = index > first;
        MovedPages += count;
    }

    private bool TryChooseDestination(PageId from, int count, out PageId destination)
    {
        if (zone.Goal == DefragmentationGoal.ClearEnd)
            return transaction.TryAllocate(count, limit: from.Value, out destination);

        // Grow the file if there is no other space. Clearing this range saves more than that costs.
        destination = transaction.Allocate(count);
        return true;
    }

    // Stop only after passing the resume position, so that every step makes progress.
    private bool IsEnough(int level, ReadOnlySpan<byte> key) =>
        (MovedPages >= pagesMax || _reads >= ReadsPerMove * pagesMax)
        && (level >= _resume.Count || key.SequenceCompareTo(_resume[level]) > 0);

    private ReadOnlySpan<byte> ResumeKey(int level) => level < _resume.Count ? _resume[level] : default;

    private void SetResume(int level, ReadOnlySpan<byte> key)
    {
        while (_resume.Count <= level)
            _resume.Add([]);
        _resume[level] = key.ToArray();
    }

    private void ForgetBelow(int level)
    {
        if (_resume.Count > level + 1)
            _resume.RemoveRange(level + 1, _resume.Count - level - 1);
    }

    private readonly record struct Place(WriteBucket Bucket, int Level, int Height, bool HasBuckets);
}
