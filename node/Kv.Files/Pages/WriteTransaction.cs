using System.Diagnostics.CodeAnalysis;

namespace Kv.Files.Pages;

/// <summary>The file's single write transaction. It collects changes in memory and writes them only to pages that no
/// committed tree references. Writing a meta page then commits them atomically. Disposing it without
/// <see cref="Commit"/> rolls it back.</summary>
public sealed class WriteTransaction : IDisposable
{
    private readonly PageFile _file;
    private readonly WriteMemory _memory;
    private readonly List<FreedRun> _freed = [];
    private readonly List<(PageId Start, int Count)> _taken = [];
    private CommittedState? _flushed;

    internal WriteTransaction(PageFile file, CommittedState state, ulong id, WriteMemory memory)
    {
        _file = file;
        _memory = memory;
        State = state;
        Id = id;
        HighWater = state.Meta.HighWater;
        Root = OpenRoot();
    }

    public ulong Id { get; }

    /// <summary>The bucket that holds the top-level buckets.</summary>
    public WriteBucket Root { get; private set; }

    /// <inheritdoc cref="RowLedger.LastAdded"/>
    public uint LastAddedTerm => Ledger.LastAdded;

    /// <inheritdoc cref="RowLedger.Removed"/>
    public uint RemovedRowSum => Ledger.Removed;

    /// <summary>The committed state on which this transaction is based, or the result of its last flush.</summary>
    internal CommittedState State { get; private set; }

    internal RowLedger Ledger { get; } = new();

    internal Arena Memory => _memory.Keys;

    internal PageWriter Writer => _memory.Pages;

    internal int PageSize => State.Meta.PageSize;

    internal bool IsEnded { get; private set; }

    /// <summary>The high water mark, including the pages that this transaction has appended.</summary>
    internal ulong HighWater { get; set; }

    /// <summary>Whether the commit releases the free pages at the end of the file.</summary>
    internal bool IsDefragmenting { get; init; }

    internal ICommitObserver? Observer { get; init; }

    internal PagePool Pool => _file.Pool;

    /// <summary>The pages of the committed tree that this transaction has freed.</summary>
    internal IReadOnlyList<FreedRun> Freed => _freed;

    /// <summary>The free pages that this transaction has allocated.</summary>
    internal IReadOnlyList<(PageId Start, int Count)> Taken => _taken;

    public WriteBucket CreateBucketIfMissing(ReadOnlySpan<byte> name) => Root.CreateBucketIfMissing(name);

    public bool TryOpenBucket(ReadOnlySpan<byte> name, [NotNullWhen(true)] out WriteBucket? bucket) =>
        Root.TryOpenBucket(name, out bucket);

    public bool DeleteBucket(ReadOnlySpan<byte> name) => Root.DeleteBucket(name);

    /// <summary>Takes the damage of removed rows out of the file's checksum. The caller must not have used them.
    /// </summary>
    /// <param name="found">Their share of <see cref="RemovedRowSum"/>.</param>
    /// <param name="written">The sum of their terms when they were written.</param>
    public void CorrectRowSum(uint found, uint written) => Ledger.Correct(unchecked(found - written));

    /// <summary>Writes the changes so far to unreferenced pages and frees their memory, so that a transaction can be
    /// larger than the memory. Readers and a restart see none of them before the commit. All buckets must be opened
    /// again.</summary>
    public void Flush()
    {
        Invariant.Require(!IsEnded && !IsDefragmenting);
        var next = _file.Flush(this, Root.Spill());
        _flushed?.Unpin();
        State = _flushed = next;
        Root = OpenRoot();
        _memory.Reset();
    }

    /// <summary>Commits durably. After a failure the file must be reopened, because its contents on disk are unknown.
    /// </summary>
    public void Commit()
    {
        Invariant.Require(!IsEnded);
        Observer?.OnCommitting();
        var root = Root.Spill();
        IsEnded = true;
        if (IsDefragmenting)
            HighWater = _file.Pool.Free.TrimEnd(HighWater);
        Observer?.OnLaidOut();
        _file.Commit(this, root);
        Observer?.OnCommitted();
        _flushed?.Unpin();
        _memory.Reset();
    }

    public void Dispose()
    {
        if (IsEnded)
            return;

        IsEnded = true;
        _file.RollBack(this);
        _flushed?.Unpin();
        _memory.Reset();
    }

    internal PageId Allocate(int count)
    {
        if (TryAllocate(count, limit: HighWater, out var start))
            return start;

        start = new PageId(HighWater);
        HighWater += (ulong)count;
        _file.Pool.RecordAllocation(start, Id);
        return start;
    }

    /// <summary>Takes free pages that end at or below <paramref name="limit"/>.</summary>
    internal bool TryAllocate(int count, ulong limit, out PageId start)
    {
        if (!_file.Pool.TryTake(count, limit, Id, out start))
            return false;
        _taken.Add((start, count));
        return true;
    }

    /// <summary>Returns allocated pages that the commit did not need.</summary>
    internal void GiveBack(PageId start, int count) => _file.Pool.Free.Add(start, count);

    internal void Free(PageId start, int count) => _freed.Add(_file.Pool.ToFreedRun(start, count));

    internal void Free(Node node)
    {
        if (node.PageCount > 0)
            Free(node.Page, node.PageCount);
    }

    internal Node TakeNode(bool isLeaf)
    {
        var node = _memory.TakeNode();
        node.StartEmpty(isLeaf);
        return node;
    }

    internal Node Load(Page page, bool isInline)
    {
        var node = _memory.TakeNode();
        node.Load(page, isInline);
        return node;
    }

    /// <summary>Returns a branch's child, loading it as a node if necessary.</summary>
    internal Node LoadChild(Node branch, int index)
    {
        var child = branch.Child(index);
        if (child is null)
        {
            child = Load(State.GetPage(branch[index].ChildPage), isInline: false);
            branch.SetChild(index, child);
        }

        return child;
    }

    private WriteBucket OpenRoot() => new(this, BucketHeader.At(State.Meta.Root, sequence: 0), Ledger.Open([]));
}
