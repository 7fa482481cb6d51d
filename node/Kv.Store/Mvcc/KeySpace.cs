namespace Kv.Store;

/// <summary>The shared state of the MVCC store: the key index, the backend and the range of readable revisions.
/// <para>The index lock is held only for index operations, never while pages are read. Under the lock, a reader
/// gets the current revision R and the backend's newest view. Rows are appended before their revision becomes current,
/// so the view has all rows up to R. Index lookups ignore later revisions.</para>
/// <para>A compaction sets its revision under the lock, which rejects new reads below it. It then waits for earlier
/// reads (<see cref="Epochs"/>), compacts the index and finally deletes the rows. Views that are already held keep
/// their rows.</para>
/// <para>A snapshot replaces the index and the file together under the lock (<see cref="Replace"/>). A reader must get
/// both in one critical section and keep using that pair.</para></summary>
internal sealed class KeySpace(Backend backend)
{
    private long _current = 1;
    private long _compacted = -1;

    public Backend Backend => backend;

    /// <summary>The key index. Modified or replaced only under the index lock.</summary>
    public KeyIndex Index { get; private set; } = new();

    public Lock IndexLock { get; } = new();

    /// <summary>Tracks the reads in progress on <see cref="Index"/>, and is replaced with it.</summary>
    public ReadEpochs Epochs { get; private set; } = new();

    /// <summary>The latest fully applied revision.</summary>
    public long Current
    {
        get => Volatile.Read(ref _current);
        set => Volatile.Write(ref _current, value);
    }

    /// <summary>The oldest readable revision; -1 before the first compaction. Set under the index lock.</summary>
    public long Compacted
    {
        get => Volatile.Read(ref _compacted);
        set => Volatile.Write(ref _compacted, value);
    }

    /// <summary>See <see cref="MvccStore.AnswerBytesMax"/>.</summary>
    public long AnswerBytesMax { get; set; } = AnswerSize.BytesMax;

    public bool IsTooLarge(ResponseBuffer reply) =>
        reply.HeldBytes > AnswerBytesMax || reply.EncodedBytes > AnswerSize.BytesMax;

    /// <summary>Returns an error if the revision is compacted or in the future. Call under the index lock.</summary>
    public KvError CheckReadable(long revision)
    {
        if (revision > Current)
            return KvError.FutureRevision;
        return revision < Compacted ? KvError.Compacted : KvError.None;
    }

    /// <summary>Starts a read that stays consistent across several acquisitions of the index lock.</summary>
    public ReadPoint BeginRead()
    {
        lock (IndexLock)
            return new ReadPoint(backend.Hold(), Index, Current, Compacted, Epochs, Epochs.Enter());
    }

    /// <summary>Returns the current state for a read on the apply thread. No write can run concurrently, so the read is
    /// not tracked and need not be ended.</summary>
    public ReadPoint ReadHere(StoreView view) => new(view, Index, Current, Compacted, Epochs, Epoch: 0);

    public static void EndRead(in ReadPoint point)
    {
        point.LeaveIndex();
        Backend.Release(point.View);
    }

    /// <summary>Finds any row from one revision up to, but without, another. It visits all keys, so use it only if the
    /// file seems damaged.</summary>
    public (Revision Revision, byte[] Key)? Search(KeyIndex index, Revision from, Revision end)
    {
        (Revision, byte[])? found = null;
        var scan = new IndexScan(KeyRange.All);
        while (found is null && !scan.IsDone)
        {
            lock (IndexLock)
            {
                index.MoveNext(ref scan, out IndexLeaf leaf, out int first, out int to);
                for (int position = first; position < to && found is null && leaf.NewestMain >= from.Main; position++)
                {
                    if (index.FirstFrom(leaf.Slots[position], from) is { } row && row.Revision < end)
                        found = (row.Revision, leaf.Keys.ToArray(position));
                }
            }
        }

        scan.Dispose();
        return found;
    }

    /// <summary>Installs the index and revisions loaded from the database file. Requires the index lock, except at
    /// startup.</summary>
    public void Take(RestoredKeys keys)
    {
        Index = keys.Index;
        backend.File.KeyAt = revision => Search(Index, revision, revision with { Sub = revision.Sub + 1 })?.Key;
        Epochs = new ReadEpochs();
        Current = keys.Current;
        Compacted = keys.Compacted;
    }

    /// <summary>Atomically switches to another store, and returns the old store's view.</summary>
    public StoreView Replace(OpenedStore next, RestoredKeys keys)
    {
        lock (IndexLock)
        {
            StoreView old = backend.Adopt(next);
            Take(keys);
            return old;
        }
    }
}
