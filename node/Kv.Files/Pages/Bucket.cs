using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>A bucket in a read transaction: ordered keys that map to values or nested buckets. The bucket and its spans
/// are valid until the transaction is disposed. Thread-safe.</summary>
public readonly struct Bucket
{
    private readonly ReadTransaction _transaction;
    private readonly BucketHeader _header;

    internal Bucket(ReadTransaction transaction, BucketHeader header)
    {
        _transaction = transaction;
        _header = header;
    }

    /// <summary>bbolt's per-bucket sequence number, for use by the application.</summary>
    public ulong Sequence => _header.Sequence;

    internal CommittedState State => _transaction.State;

    /// <summary>Gets the value of <paramref name="key"/>. Returns false if the key is missing or names a bucket.
    /// </summary>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        var leaf = FindLeaf(key);
        int index = leaf.SearchLeaf(key, out bool isExact);
        if (!isExact || leaf.IsBucket(index))
        {
            value = default;
            return false;
        }

        value = leaf.LeafValue(index);
        return true;
    }

    /// <summary>Gets a value, optimized for ascending lookups: the key directly after the previous one is found without
    /// a search.</summary>
    public bool TryGet(scoped ReadOnlySpan<byte> key, ref BucketSeekHint hint, out ReadOnlySpan<byte> value)
    {
        if (!hint.TryStepTo(key, State))
        {
            Page leaf = FindLeaf(key, out Page parent, out int child);
            int index = leaf.SearchLeaf(key, out bool isExact);
            if (!isExact || leaf.IsBucket(index))
            {
                value = default;
                return false;
            }

            hint = new BucketSeekHint(leaf, index, parent, child) { Jumps = ReadAhead.OnJump(State, leaf, hint.Jumps) };
        }

        value = hint.Value;
        ReadAhead.OnValue(State, value);
        return true;
    }

    public bool TryOpenBucket(ReadOnlySpan<byte> name, out Bucket bucket)
    {
        var leaf = FindLeaf(name);
        int index = leaf.SearchLeaf(name, out bool isExact);
        if (!isExact || !leaf.IsBucket(index))
        {
            bucket = default;
            return false;
        }

        bucket = Open(leaf, index);
        return true;
    }

    /// <summary>Returns a cursor that is not positioned yet.</summary>
    public Cursor OpenCursor() => new(this);

    internal Page RootPage() => _header.RootPage(State);

    internal Bucket Open(Page leaf, int index) =>
        new(_transaction, BucketHeader.Parse(State, leaf.Id, leaf.LeafValue(index)));

    private Page FindLeaf(ReadOnlySpan<byte> key) => FindLeaf(key, out _, out _);

    // If the root is a leaf, it is returned as its own parent.
    private Page FindLeaf(ReadOnlySpan<byte> key, out Page parent, out int child)
    {
        var page = RootPage();
        parent = page;
        child = 0;
        for (int depth = 0; !page.IsLeaf; depth++)
        {
            if (depth == DepthMax)
                State.ThrowCorrupt(page.Id, "the B+tree contains a cycle");
            parent = page;
            child = page.SearchBranch(key);
            page = State.GetPage(page.Child(child));
        }

        return page;
    }
}
