using Kv.Files;
using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>A member's database file, plus the applied changes that are not committed to it yet. The apply thread
/// appends to an in-memory batch. Every 500 ms or 10,000 operations the batch is sealed, and the commit thread writes
/// it as one transaction while the next batch fills. Each batch includes its applied index, so after a crash the file
/// reflects exactly the entries up to that index.
/// <para>Writes, <see cref="SetConsistentIndex"/>, <see cref="Tick"/>, <see cref="ForceCommit"/> and
/// <see cref="TryGet"/> must run on the apply thread. Any thread may take a read view.</para>
/// <para>If commits fall behind, the apply thread blocks when its batch reaches
/// <see cref="BackendOptions.PendingBytesMax"/>.</para>
/// <para>A snapshot from the leader replaces the file (<see cref="Adopt"/>). The old file stays open until its last
/// view is released.</para></summary>
public sealed class Backend : IBucketReader, IDisposable
{
    /// <summary>About how many bytes a revision takes in the file besides its key and its value.</summary>
    public const int RowOverheadBytes = 56;

    // One sealed batch is being written and one is queued. Further changes are more efficiently collected in the active
    // batch.
    private const int SealedMax = 2;

    // The limit on sealed batches when commits are forced. A ValueSlice has only eight bits for the batch number, and
    // each lookup searches all batches.
    private const int WantedMax = 64;

    private readonly BackendOptions _options;
    private readonly Action _commit;
    private readonly List<PrunedRows> _pruned = []; // guarded by _lock
    private readonly object _lock = new(); // guards changes of _view; a monitor, because the apply thread waits on it
    private PendingBatch _active;
    private StoreView _view;
    private TimeSpan _lastSeal;
    private ulong _previousTerm;
    private bool _isCommitWanted;
    private bool _hasJustPruned; // used only on the commit thread
    private bool _isDisposed;

    private Backend(OpenedStore opened, BackendOptions options)
    {
        _options = options;
        _commit = CommitSealed;
        _active = opened.Active;
        _view = opened.View;
    }

    /// <summary>The path of the database file.</summary>
    public string Path => File.Pages.Path;

    /// <summary>Whether a start would open this file. Call on the apply thread, which replaces it.</summary>
    public bool IsAtPath => File.Pages.IsAtPath;

    /// <inheritdoc cref="IFile.HasOnlyCachedReads"/>
    public bool HasOnlyCachedReads => File.Pages.HasOnlyCachedReads;

    /// <summary>The size of the database as etcd reports it. Thread-safe.</summary>
    public long FileBytes => File.Pages.FileBytes;

    /// <summary>The size of the database without its free pages. Thread-safe.</summary>
    public long InUseBytes => File.Pages.InUseBytes;

    /// <summary>An estimate of <see cref="InUseBytes"/> once all applied changes are committed. Thread-safe.</summary>
    public long UsedBytes
    {
        get
        {
            StoreView view = Volatile.Read(ref _view);
            return view.Pages.InUseBytes + view.MeasurePending().Bytes;
        }
    }

    /// <summary>The number of open read transactions. Thread-safe.</summary>
    public int OpenReadCount => File.Pages.OpenReadCount;

    /// <summary>The index of the last fully applied entry, whether or not it has been committed to the file.</summary>
    public ulong ConsistentIndex => _active.ConsistentIndex;

    /// <summary>The term of the last applied entry.</summary>
    public ulong Term => _active.Term;

    /// <summary>Opens or creates the database file and its buckets.</summary>
    /// <exception cref="CorruptDataException">The file is corrupt.</exception>
    public static Backend Open(IDisk disk, string path, BackendOptions options) =>
        new(OpenedStore.Open(disk, path, options.Pages), options);

    public void Put(StoreBucket bucket, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        Invariant.Require(bucket != StoreBucket.Key);
        _active.AddOperation(bucket, isDelete: false, key, value);
    }

    public void Delete(StoreBucket bucket, ReadOnlySpan<byte> key)
    {
        Invariant.Require(bucket != StoreBucket.Key);
        _active.AddOperation(bucket, isDelete: true, key, []);
    }

    /// <summary>Gets the latest value of a key, including uncommitted changes. Not for the "key" bucket.</summary>
    public bool TryGet(StoreBucket bucket, ReadOnlySpan<byte> key, out byte[] value)
    {
        StoreView view = Hold();
        try
        {
            for (int index = view.Batches.Length - 1; index >= 0; index--)
            {
                PendingBatch batch = view.Batches[index];
                if (!batch.TryFind(bucket, key, out PendingOperation last))
                    continue;
                value = batch.Arena.Span(last.Value).ToArray();
                return !last.IsDelete;
            }

            bool isThere = BucketOf(view.Pages.Read, bucket).TryGet(key, out ReadOnlySpan<byte> found);
            value = found.ToArray();
            return isThere;
        }
        finally
        {
            Release(view);
        }
    }

    /// <summary>Visits a bucket in key order, including uncommitted changes. It copies those changes, so use it only at
    /// startup or for small buckets.</summary>
    public void ForEach(StoreBucket bucket, StoreVisitor visitor)
    {
        StoreView view = Hold();
        try
        {
            BucketWalk.Run(BucketOf(view.Pages.Read, bucket), view, bucket, visitor);
        }
        finally
        {
            Release(view);
        }
    }

    /// <summary>Marks the end of an entry. All writes since the previous call are committed atomically with this index,
    /// because batches are sealed only between entries.</summary>
    public void SetConsistentIndex(ulong index, ulong term)
    {
        Invariant.Require(index >= _active.ConsistentIndex);
        if (term != _active.Term)
            Interlocked.Exchange(ref _previousTerm, _active.Term);
        _active.ConsistentIndex = index;
        _active.Term = term;
        if (_isCommitWanted)
            SealWanted();
        if (_active.OperationCount < _options.BatchOperationsMax && _active.Bytes < _options.BatchBytesMax)
            return;

        if (_view.Batches.Length <= SealedMax)
            Seal();
        else if (_active.Bytes >= _options.PendingBytesMax)
            WaitForRoom();
    }

    /// <summary>Seals the batch if it is large, or if the batch interval has passed. Call between entries, several
    /// times per interval. <paramref name="now"/> is measured from an arbitrary origin.</summary>
    public void Tick(TimeSpan now)
    {
        bool isLarge = _active.Bytes >= _options.EarlyCommitBytes;
        bool isDue = _isCommitWanted || isLarge || now - _lastSeal >= _options.BatchInterval;
        if (!isDue || _view.Batches.Length > SealedMax || !HasWork())
            return;

        _lastSeal = now;
        Seal();
    }

    /// <summary>Requests a commit as soon as the current entry ends. <paramref name="committed"/> then runs on the
    /// commit thread.</summary>
    public void CommitAfterEntry(Action committed)
    {
        _active.Committed.Add(committed);
        _isCommitWanted = true;
    }

    /// <summary>Commits everything applied so far, then calls <paramref name="committed"/> on the commit thread. Call
    /// between entries.</summary>
    public void ForceCommit(Action? committed = null)
    {
        if (committed is not null)
            _active.Committed.Add(committed);
        SealWanted();
    }

    /// <summary>Starts a read transaction on the committed data, for taking a snapshot. Thread-safe.</summary>
    public ReadTransaction BeginRead()
    {
        lock (_lock)
            return _view.Pages.File.Pages.BeginRead();
    }

    /// <summary>Runs one defragmentation step and then <paramref name="done"/>, both on the commit thread.</summary>
    public void ShrinkFile(int pagesMax, Action<DefragmentationStep> done) => _options.CommitLane.Post(() =>
    {
        StoreFile file = File;
        DefragmentationStep step = file.Pages.DefragmentSome(pagesMax);
        Replace(file, committed: 0); // otherwise the current view would pin the freed pages
        done(step);
    });

    /// <summary>Passes the next step of reading the file back to <paramref name="ready"/>, on the commit thread.
    /// </summary>
    public void TakeScrubStep(Action<ScrubStep> ready) =>
        _options.CommitLane.Post(() => ready(File.Pages.TakeScrubStep()));

    /// <summary>Compares all committed rows with the file's checksum, at full speed. Thread-safe.</summary>
    /// <exception cref="CorruptDataException">The file is damaged.</exception>
    public void CheckRows() => CheckRows(CancellationToken.None);

    /// <inheritdoc cref="CheckRows()"/>
    public void CheckRows(CancellationToken cancellation)
    {
        using ReadTransaction read = BeginRead();
        read.RunPass(new FilePassOptions { Cancellation = cancellation }).RequireSoundRows();
    }

    /// <summary>Closes the file without committing pending changes. All reads must have finished.</summary>
    public void Dispose()
    {
        if (_isDisposed)
            return;

        _isDisposed = true;
        File.Loaded = null;
        PageFile pages = File.Pages;
        _view.Pages.RemoveReference();
        pages.Dispose();
    }

    /// <summary>The current database file. Thread-safe.</summary>
    internal StoreFile File => Volatile.Read(ref _view).Pages.File;

    /// <summary>The term of the last entry before those of <paramref name="term"/>. Only for that term's leader, once
    /// it has applied the entries of all earlier terms. Thread-safe.</summary>
    internal ulong TermBefore(ulong term)
    {
        ulong applied = Term;
        Interlocked.MemoryBarrier();
        return applied < term ? applied : Volatile.Read(ref _previousTerm);
    }

    /// <summary>Opens a second database file without affecting the current one.</summary>
    internal OpenedStore OpenOther(
        IDisk disk, string path, CheckedStore? earlier = null, Action<long>? onProgress = null) =>
        OpenedStore.Open(disk, path, _options.Pages with { OnOpening = onProgress }, earlier);

    /// <summary>Switches to another store and discards uncommitted changes. Returns the old view, which must be passed
    /// to <see cref="CloseReplaced"/>. Call between entries and under the index lock, because the key index still
    /// describes the old store.</summary>
    internal StoreView Adopt(OpenedStore next)
    {
        StoreView old;
        lock (_lock)
        {
            old = _view;
            Volatile.Write(ref _view, next.View);
            _pruned.Clear();
        }

        _active = next.Active;
        _isCommitWanted = false;
        return old;
    }

    /// <summary>Closes a replaced file once the commit thread is done with it. Pending commit callbacks still run,
    /// because the new store contains their data.</summary>
    internal void CloseReplaced(StoreView old) => _options.CommitLane.Post(() =>
    {
        foreach (PendingBatch batch in old.Batches)
            batch.NotifyCommitted();
        PageFile pages = old.Pages.File.Pages;
        Release(old);
        pages.Retire();
    });

    /// <summary>Acquires the newest view, which the caller must release. It contains every revision that the caller has
    /// seen applied.</summary>
    internal StoreView Hold()
    {
        while (true)
        {
            StoreView view = Volatile.Read(ref _view);
            if (view.Pages.TryHold())
                return view;
        }
    }

    internal static void Release(StoreView view) => view.Pages.RemoveReference();

    /// <summary>The memory for the values of new rows. Use only on the apply thread.</summary>
    internal PendingArena Arena => _active.Arena;

    /// <inheritdoc cref="PendingBatch.RestoresSettings"/>
    internal void RestoreSettings() => _active.RestoresSettings = true;

    internal void AddRow(Revision revision, bool isDelete, PendingBytes value) =>
        _active.AddRow(revision, isDelete, value);

    /// <summary>Deletes compacted rows in a commit that begins as soon as the commit thread is free. Thread-safe.
    /// </summary>
    internal void Prune(PrunedRows rows)
    {
        lock (_lock)
        {
            if (rows.File != _view.Pages.File)
                return;
            _pruned.Add(rows);
        }

        _options.CommitLane.Post(_commit);
    }

    private static Bucket BucketOf(ReadTransaction read, StoreBucket bucket)
    {
        bool isThere = read.TryOpenBucket(StoreBuckets.Name(bucket), out Bucket opened);
        Invariant.Require(isThere);
        return opened;
    }

    // A new index alone does not need a commit. After a crash, those entries are replayed and again change nothing.
    private bool HasWork() => _active.OperationCount > 0 || _isCommitWanted;

    // If too many batches are already sealed, further forced commits share the active batch. A later entry or tick
    // seals it.
    private void SealWanted()
    {
        _isCommitWanted = _view.Batches.Length > WantedMax;
        if (!_isCommitWanted)
            Seal();
    }

    private void Seal()
    {
        var next = new PendingBatch { ConsistentIndex = _active.ConsistentIndex, Term = _active.Term };
        lock (_lock)
        {
            StoreView old = _view;
            bool isHeld = old.Pages.TryHold();
            Invariant.Require(isHeld);
            Volatile.Write(ref _view, new StoreView(old.Pages, [.. old.Batches, next]));
            Release(old);
        }

        _active = next;
        _isCommitWanted = false;
        _options.CommitLane.Post(_commit);
    }

    private void WaitForRoom()
    {
        FollowUps.RequireMayBlock();
        lock (_lock)
        {
            while (_view.Batches.Length > SealedMax)
                Monitor.Wait(_lock);
        }

        Seal();
    }

    /// <summary>Writes all sealed batches as one transaction. Runs on the commit thread.</summary>
    private void CommitSealed()
    {
        StoreView view;
        PrunedRows[] pruned;
        lock (_lock)
        {
            // Take the view and the pruned rows together, so that they belong to the same file.
            view = Hold();
            pruned = [.. _pruned];
            _pruned.Clear();
        }

        try
        {
            CommitSealed(view, pruned);
        }
        finally
        {
            Release(view);
        }
    }

    private void CommitSealed(StoreView view, PrunedRows[] pruned)
    {
        ReadOnlySpan<PendingBatch> batches = view.Batches[..^1];
        if (batches.Length == 0 && pruned.Length == 0)
            return; // an earlier commit already wrote everything

        StoreFile file = view.Pages.File;
        if (HasChanges(file, batches, pruned))
        {
            if (_hasJustPruned)
                file.Pages.ReleaseFreedPagesFor(view.MeasurePending().Bytes);
            _hasJustPruned = pruned.Length > 0;
            using var write = file.Pages.BeginWrite();
            RowList rows = BatchWriter.Write(write, file, batches, pruned);
            write.Commit();
            file.Rows = rows;
            file.CommittedIndex = batches.Length > 0 ? batches[^1].ConsistentIndex : file.CommittedIndex;
        }

        Replace(file, batches.Length);
        foreach (PendingBatch batch in batches)
            batch.NotifyCommitted();
        foreach (PrunedRows rows in pruned)
            rows.Committed();
    }

    private static bool HasChanges(StoreFile file, ReadOnlySpan<PendingBatch> batches, PrunedRows[] pruned)
    {
        if (pruned.Length > 0 || batches[^1].ConsistentIndex != file.CommittedIndex)
            return true;
        foreach (PendingBatch batch in batches)
        {
            if (batch.OperationCount > 0 || batch.RestoresSettings)
                return true;
        }

        return false;
    }

    // Publishes a view of the latest commit without the batches that it contains. Does nothing if the file has been
    // replaced.
    private void Replace(StoreFile file, int committed)
    {
        var pages = new PinnedPages(file);
        lock (_lock)
        {
            StoreView old = _view;
            if (old.Pages.File != file)
            {
                pages.RemoveReference();
                return;
            }

            Volatile.Write(ref _view, new StoreView(pages, old.Batches[committed..].ToArray()));
            Release(old);
            Monitor.PulseAll(_lock);
        }
    }
}
