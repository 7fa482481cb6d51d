namespace Kv.Store;

/// <summary>Applied changes that are not yet committed to the database file. The apply thread appends, and any thread
/// may look up rows. Rows are in revision order, so lookups use binary search. A row is immutable once the count
/// includes it, so readers need no lock.</summary>
internal sealed class PendingBatch
{
    private const int BlockBits = 8;
    private const int BlockMask = (1 << BlockBits) - 1;

    private readonly PendingArena _arena = new();
    private readonly List<PendingOperation> _operations = [];
    private PendingRow[][] _blocks = [];
    private int _rowCount;

    /// <summary>The index of the last entry that is complete in this batch; 0 if no entry has been applied.</summary>
    public ulong ConsistentIndex { get; set; }

    public ulong Term { get; set; }

    /// <summary>Whether the batch puts every lease, and its commit calls <see cref="SettingRows.Restore"/>.</summary>
    public bool RestoresSettings { get; set; }

    /// <summary>Callbacks to run when this batch has been committed.</summary>
    public List<Action> Committed { get; } = [];

    /// <summary>Runs and clears the commit callbacks. Call on the commit thread.</summary>
    public void NotifyCommitted()
    {
        foreach (Action committed in Committed)
            committed();
        Committed.Clear();
    }

    public int RowCount => Volatile.Read(ref _rowCount);

    public int OperationCount => _rowCount + _operations.Count;

    public long Bytes => _arena.Bytes;

    public PendingArena Arena => _arena;

    public IReadOnlyList<PendingOperation> Operations => _operations;

    public void AddRow(Revision revision, bool isDelete, PendingBytes value)
    {
        int count = _rowCount;
        Invariant.Require(count == 0 || Row(count - 1).Revision < revision);
        if (count >> BlockBits == _blocks.Length)
            Array.Resize(ref _blocks, (_blocks.Length * 2) + 1);
        ref PendingRow[]? block = ref _blocks[count >> BlockBits]!;
        block ??= new PendingRow[1 << BlockBits];
        block[count & BlockMask] = new PendingRow(revision, isDelete, value);
        Volatile.Write(ref _rowCount, count + 1);
    }

    public void AddOperation(StoreBucket bucket, bool isDelete, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        _operations.Add(new PendingOperation(bucket, isDelete, _arena.Add(key), _arena.Add(value)));

    /// <summary>Returns a row. The index must be below a <see cref="RowCount"/> that the caller has read.</summary>
    public ref readonly PendingRow Row(int index) => ref _blocks[index >> BlockBits][index & BlockMask];

    /// <summary>Returns the index of the first row at or after <paramref name="revision"/>.</summary>
    public int Seek(Revision revision)
    {
        int low = 0;
        int high = RowCount;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (Row(middle).Revision < revision)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    public bool TryFind(Revision revision, out PendingBytes value)
    {
        int index = Seek(revision);
        if (index < RowCount && Row(index).Revision == revision)
        {
            value = Row(index).Value;
            return true;
        }

        value = default;
        return false;
    }

    /// <summary>Finds the batch's latest operation on a key. Not for the "key" bucket.</summary>
    public bool TryFind(StoreBucket bucket, ReadOnlySpan<byte> key, out PendingOperation last)
    {
        for (int index = _operations.Count - 1; index >= 0; index--)
        {
            last = _operations[index];
            if (last.Bucket == bucket && _arena.Span(last.Key).SequenceEqual(key))
                return true;
        }

        last = default;
        return false;
    }
}
