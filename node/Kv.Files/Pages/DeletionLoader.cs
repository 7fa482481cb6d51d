using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>Brings the leaves of rows that are about to be deleted into memory, so that the commit does not wait for
/// the disk. It also measures the commit's work. Keys must ascend. Not thread-safe.</summary>
public sealed class DeletionLoader(Bucket bucket)
{
    private readonly List<PageId> _requested = [];
    private int? _leafDepth;
    private Page? _leaf;

    /// <summary>Whether recent pages came from the disk, so that <see cref="Request"/> is worth its cost.</summary>
    public bool IsCold => bucket.State.View.IsCold();

    /// <summary>The size of the leaves that were loaded.</summary>
    public long LoadedBytes { get; private set; }

    /// <summary>The size of the other rows in those leaves, which the commit must write again.</summary>
    public long KeptBytes { get; private set; }

    /// <summary>Begins to read the first page of a key's leaf. The disk then reads many of them in parallel.</summary>
    public void Request(ReadOnlySpan<byte> key)
    {
        if (_leafDepth is null)
            FindLeaf(key);
        Page branch = bucket.RootPage();
        for (int depth = 1; depth < _leafDepth && !branch.IsLeaf; depth++)
            branch = bucket.State.GetPage(branch.Child(branch.SearchBranch(key)));
        if (branch.IsLeaf)
            return;

        PageId leaf = branch.Child(branch.SearchBranch(key));
        bool isRequested = _requested.Count > 0 && _requested[^1] == leaf;
        if (isRequested || leaf.Value >= bucket.State.Meta.HighWater)
            return;
        _requested.Add(leaf);
        ReadAhead.Load(bucket.State, (long)leaf.Value, count: 1);
    }

    /// <summary>Waits until a key's leaf is in memory. A missing key is left for the commit to report.</summary>
    public void Load(ReadOnlySpan<byte> key)
    {
        // Only its first page tells how long a leaf is.
        foreach (PageId requested in _requested)
            ReadAhead.Load(bucket.State, (long)requested.Value, bucket.State.GetPage(requested).PageCount);
        _requested.Clear();

        if (_leaf is { } last && TryDeduct(last, key))
            return;
        Page leaf = FindLeaf(key);
        _leaf = leaf;
        Touch(leaf);
        LoadedBytes += (long)leaf.Bytes;
        KeptBytes += (long)leaf.FilledBytes() - HeaderBytes;
        TryDeduct(leaf, key);
    }

    private bool TryDeduct(in Page leaf, ReadOnlySpan<byte> key)
    {
        int index = leaf.SearchLeaf(key, out bool isThere);
        if (isThere)
            KeptBytes -= (long)ElementBytes + key.Length + leaf.LeafValue(index).Length;
        return isThere;
    }

    private Page FindLeaf(ReadOnlySpan<byte> key)
    {
        Page page = bucket.RootPage();
        for (_leafDepth = 0; !page.IsLeaf; _leafDepth++)
        {
            if (_leafDepth == DepthMax)
                bucket.State.ThrowCorrupt(page.Id, "the B+tree contains a cycle");
            page = bucket.State.GetPage(page.Child(page.SearchBranch(key)));
        }

        return page;
    }

    private unsafe void Touch(in Page leaf)
    {
        ReadAhead.OnValue(bucket.State, new ReadOnlySpan<byte>(leaf.Start, (int)Math.Min(leaf.Bytes, int.MaxValue)));
        for (ulong offset = 0; offset < leaf.Bytes; offset += (ulong)Environment.SystemPageSize)
            _ = Volatile.Read(ref leaf.Start[offset]);
    }
}
