using System.Buffers;

namespace Kv.Store;

/// <summary>Writes the changes of one request at a time, on the apply thread. They share one main revision and get
/// consecutive sub revisions.
/// <para>Each change updates the index, the backend's batch and the lease attachments, and is collected for the change
/// sink if there is one. Readers see nothing until <see cref="End"/> makes the revision current.</para></summary>
internal sealed class StoreWriter(KeySpace space, ILeaseAttachments leases)
{
    private const int StackKeyBytesMax = 256;

    // A list of changes that grew larger than this is not kept for the next request.
    private const int ChangesKeptMax = 4096;

    // A revision with more changes is not published. Watchers read it from history, a part at a time.
    private const int PublishedChangesMax = 16_384;

    private Change[] _changes = new Change[16];
    private int _changeCount;
    private long _sub;
    private long _main;
    private OperationTally _tally;

    /// <summary>An optional receiver of the changes.</summary>
    public IChangeSink? Sink { get; set; }

    public StoreCounts Counts { get; } = new();

    public PrefixWrites Writes { get; } = new();

    public bool HasChanged => _sub > 0;

    /// <summary>The revision that reads within the request see.</summary>
    public long Revision => _sub > 0 ? _main : _main - 1;

    public void Begin()
    {
        _main = space.Current + 1;
        _sub = 0;
        _changeCount = 0;
        _tally = default;
    }

    /// <summary>Counts a read that is part of the request.</summary>
    public void CountRange() => _tally.Ranges++;

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long lease)
    {
        _tally.Puts++;
        _tally.PutBytes += key.Length + value.Length;
        var revision = new Revision(_main, _sub++);
        KeyState state;
        lock (space.IndexLock)
            state = space.Index.StateAfterPut(key, revision);
        Writes.Count(key);

        int length = KeyValueCodec.SizeOf(key.Length, state, value.Length, lease);
        Span<byte> row = space.Backend.Arena.Take(length, out PendingBytes place);
        KeyValueCodec.Write(row, key, state, value, lease);

        // The row can have megabytes, so it is encoded and summed outside the lock.
        state = state with { Row = RowId.Of(revision, isDelete: false, row) };
        lock (space.IndexLock)
            space.Index.Put(key, state, value.Length, lease);
        space.Backend.AddRow(revision, isDelete: false, place);
        if (Sink is not null)
            AddChange(revision, isDelete: false, key.Length, place);

        if (lease != 0)
            leases.Attach(lease, key);
        else
            leases.Detach(key);
    }

    /// <summary>Deletes the keys in a range, and adds their last revisions to <paramref name="previous"/>.</summary>
    public long DeleteRange(KeyRange range, List<RowId>? previous)
    {
        _tally.Deletes++;
        if (range.IsSingle)
            return DeleteOne(range.Key, previous);

        // A transaction can delete the same range many times, and each scan would pass all its tombstones.
        if (!HasKeys(range))
            return 0;

        long before = _sub;
        var scan = new IndexScan(range);
        while (!scan.IsDone)
        {
            lock (space.IndexLock)
                DeleteStep(ref scan, previous);
        }

        scan.Dispose();
        return _sub - before;
    }

    /// <summary>Makes the request's changes visible and publishes them. Returns the current revision.</summary>
    public long End()
    {
        Counts.Add(_tally);
        if (_sub == 0)
            return space.Current;

        space.Current = _main;
        if (_sub > PublishedChangesMax)
            Sink?.Restore(_main);
        else
            Sink?.Publish(_main, _changes.AsSpan(0, _changeCount));
        if (_changes.Length > ChangesKeptMax)
            _changes = new Change[ChangesKeptMax];
        else
            _changes.AsSpan(0, _changeCount).Clear();
        return _main;
    }

    private bool HasKeys(KeyRange range)
    {
        lock (space.IndexLock)
            return !range.IsEmpty && space.Index.Measure(range.Key, range.IsOpenEnded ? [] : range.End).Keys > 0;
    }

    private long DeleteOne(ReadOnlySpan<byte> key, List<RowId>? previous)
    {
        lock (space.IndexLock)
        {
            if (!space.Index.TryGet(key, _main, out KeyState state))
                return 0;
            previous?.Add(state.Row);
            space.Index.Delete(key, AddDeletion(key));
        }

        return 1;
    }

    // Deletes the matching keys of one leaf. Requires the index lock.
    private void DeleteStep(ref IndexScan scan, List<RowId>? previous)
    {
        Span<byte> onStack = stackalloc byte[StackKeyBytesMax];
        space.Index.MoveNext(ref scan, out IndexLeaf leaf, out int from, out int to);
        for (int position = from; position < to; position++)
        {
            if (!leaf.Slots[position].IsLive)
                continue;

            previous?.Add(leaf.Slots[position].Row);
            int length = leaf.Keys.LengthOf(position);
            byte[]? rented = length > StackKeyBytesMax ? ArrayPool<byte>.Shared.Rent(length) : null;
            Span<byte> key = rented is null ? onStack[..length] : rented.AsSpan(0, length);
            leaf.Keys.CopyTo(position, key);
            space.Index.DeleteAt(leaf, position, AddDeletion(key));
            if (rented is not null)
                ArrayPool<byte>.Shared.Return(rented);
        }
    }

    // The stored tombstone is a prefix of the published KeyValue, so both share one buffer.
    private RowId AddDeletion(ReadOnlySpan<byte> key)
    {
        var revision = new Revision(_main, _sub++);
        int length = KeyValueCodec.SizeOfDeletion(key.Length, revision.Main);
        KeyValueCodec.WriteDeletion(space.Backend.Arena.Take(length, out PendingBytes place), key, revision.Main);
        PendingBytes stored = place with { Length = KeyValueCodec.SizeOfTombstone(key.Length) };
        space.Backend.AddRow(revision, isDelete: true, stored);
        if (Sink is not null)
            AddChange(revision, isDelete: true, key.Length, place);
        leases.Detach(key);
        Writes.Count(key);
        return RowId.Of(revision, isDelete: true, space.Backend.Arena.Span(stored));
    }

    private void AddChange(Revision revision, bool isDelete, int keyLength, PendingBytes place)
    {
        if (_changeCount == _changes.Length)
        {
            if (_changeCount >= PublishedChangesMax)
                return;
            Array.Resize(ref _changes, _changes.Length * 2);
        }

        ReadOnlyMemory<byte> keyValue = space.Backend.Arena.Memory(place);
        ReadOnlyMemory<byte> key = keyValue.Slice(KeyValueCodec.KeyOffset(keyLength), keyLength);
        _changes[_changeCount++] = new Change(revision, isDelete, key, keyValue);
    }
}
