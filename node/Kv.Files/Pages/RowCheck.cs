using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>One pass over all rows of a database file, in slices, that compares them with the file's checksum.
/// <para>Each slice may be read from a later commit, so a slow pass pins no pages and does not grow the file. It works
/// because the checksum is a sum: a commit that changes an unread row adds the difference to the sum that is expected
/// (<see cref="UnreadOf"/>, <see cref="Expect"/>). Rows after a bucket's last key are left to the next pass, so a pass
/// ends however fast the file grows.</para></summary>
internal sealed class RowCheck
{
    private const long SliceBytes = 128 * 1024;
    private const int LeavesMax = 256;

    private readonly List<RowSlice> _unread = [];
    private readonly Func<CommittedState, ReadTransaction>? _probe;
    private PageId? _unreadable;
    private bool _hasBegun;
    private uint? _expected;
    private PageClaims? _claims;
    private int _leaves = 1;

    public RowCheck(ReadTransaction read) => Begin(read);

    /// <summary>A pass that expects bad sectors. It begins with its first slice.</summary>
    /// <param name="probe">Reads a state through a <see cref="PageProbe"/>.</param>
    public RowCheck(Func<CommittedState, ReadTransaction> probe) => _probe = probe;

    public bool IsComplete => _hasBegun && _unread.Count == 0;

    /// <summary>Whether a slice was taken but not read completely. The sum then cannot match the checksum.</summary>
    public bool HasGap { get; private set; }

    public uint Sum { get; private set; }

    /// <summary>The size of the leaves that were read.</summary>
    public long Bytes { get; private set; }

    /// <summary>Checks one commit at full speed.</summary>
    /// <exception cref="CorruptDataException">The tree is damaged, or does not match a known checksum.</exception>
    public static void Run(ReadTransaction read)
    {
        var check = new RowCheck(read);
        while (!check.IsComplete)
            check.Step(read.State);
    }

    public RowSlice? UnreadOf(ReadOnlySpan<byte> bucket)
    {
        foreach (RowSlice slice in _unread)
        {
            if (bucket.SequenceEqual(slice.Bucket))
                return slice;
        }

        return null;
    }

    /// <summary>Adds a commit's change in the unread rows to the expected sum. Null makes the expected sum
    /// unknown.</summary>
    public void Expect(uint? change) => _expected = unchecked(_expected + change);

    /// <summary>Reads the next slice of a pass that uses a single commit. Such a pass also detects overlapping
    /// pages.</summary>
    public void Step(CommittedState state) => Read(state, Take(state)!, (_claims ??= new PageClaims(state)).Add);

    /// <summary>Marks the next slice as read. Call between commits, and read it from the same state.</summary>
    /// <returns>Null if there are no rows at all.</returns>
    public RowSlice? Take(CommittedState state)
    {
        HasGap = true;
        if (_probe is null)
            return TakeNext(state);
        using ReadTransaction read = _probe(state);
        _unreadable = null;
        try
        {
            if (!_hasBegun)
                Begin(read);
            return IsComplete ? null : TakeNext(read.State);
        }
        catch (UnreadablePageException fault)
        {
            _unreadable = fault.Page;
            return new RowSlice([], [], []);
        }
    }

    public void Read(CommittedState state, RowSlice slice, Action<PageId>? visit)
    {
        // No rows were taken. The visitor judges the page, and if it can read it, the next step tries again.
        if (_unreadable is { } page)
        {
            visit?.Invoke(page);
            HasGap = false;
            return;
        }

        var scan = new RowScan(state, slice, visit, readsAhead: _probe is null);
        scan.Run();
        Sum = unchecked(Sum + scan.Sum);
        Bytes += scan.Bytes;
        HasGap = false;

        // Adapt the number of leaves per slice: a leaf can hold megabytes, and its size is unknown until it is read.
        _leaves = (int)Math.Clamp(_leaves * SliceBytes / Math.Max(scan.Bytes, 1), 1, Math.Min(2 * _leaves, LeavesMax));
        if (IsComplete)
            Compare(state);
    }

    private void Begin(ReadTransaction read)
    {
        _expected = read.State.Meta.RowSum;
        _unread.Clear();
        AddUnread([], read.Root);
        Cursor buckets = read.Root.OpenCursor();
        for (bool isThere = buckets.SeekFirst(); isThere; isThere = buckets.Next())
        {
            if (buckets.IsBucket)
                AddUnread(buckets.Key.ToArray(), buckets.OpenBucket());
        }

        _unread.Reverse();
        _hasBegun = true;
        if (IsComplete)
            Compare(read.State);
    }

    private RowSlice TakeNext(CommittedState state)
    {
        RowSlice rest = _unread[^1];
        byte[] end = FindEnd(state, rest);
        if (end == rest.End)
            _unread.RemoveAt(_unread.Count - 1);
        else
            _unread[^1] = rest with { From = end };
        return rest with { End = end };
    }

    private void Compare(CommittedState state)
    {
        if (_expected is { } expected && expected != Sum)
            CorruptDataException.Throw(state.Path, PageFile.WrongRows);
    }

    private void AddUnread(byte[] name, Bucket bucket)
    {
        Cursor rows = bucket.OpenCursor();
        if (rows.SeekLast())
            _unread.Add(new RowSlice(name, From: [], End: [.. rows.Key, 0]));
    }

    // Returns the exclusive end of the next slice: the branch key of the first leaf after the slice.
    private byte[] FindEnd(CommittedState state, RowSlice rest)
    {
        ReadOnlySpan<byte> end = rest.End;
        Page page = rest.RootPage(state);
        for (int depth = 0; !page.IsLeaf && depth < DepthMax; depth++)
        {
            int index = page.SearchBranch(rest.From);
            Page child = state.GetPage(page.Child(index));
            int next = index + (child.IsLeaf ? _leaves : 1);
            if (next < page.Count)
                end = page.BranchKey(next);
            if (end.SequenceCompareTo(rest.From) <= 0)
                state.ThrowCorrupt(page.Id, $"element {next} is out of order");
            page = child;
        }

        return end.SequenceCompareTo(rest.End) < 0 ? end.ToArray() : rest.End;
    }
}
