namespace Kv.Files.Pages;

/// <summary>A database file in bbolt's format, as etcd uses it: ordered buckets in a copy-on-write B+tree. One
/// transaction writes at a time, and commits by writing one of two meta pages. Any number of readers see the tree that
/// was current when they began, directly in the mapped file.
/// <para><see cref="BeginRead()"/> and read transactions are thread-safe. All other members are for one thread at a
/// time.</para></summary>
public sealed class PageFile : IDisposable
{
    public const string WrongRows =
        "the rows do not match the file's checksum, so they were damaged after they were written";

    // Smaller steps would be inefficient, because each step also rewrites the path from the root.
    private const int MovedPagesMin = 64;

    // Fewer freed pages are not worth the sync of a commit of their own.
    private const long ReleasedBytesMin = 1 << 20;

    private readonly MappedFile _file;
    private readonly PageFileOptions _options;
    private readonly PagePool _pool;
    private readonly WriteMemory _memory;
    private readonly Defragmenter _defragmenter;
    private CommittedState _current;
    private WriteTransaction? _writing;
    private ScrubPass? _scrub;
    private int _newestSlot;
    private long _inUseBytes;
    private int _openReadCount;
    private bool _isClosed;
    private bool _isRetired;
    private int _isFileClosed;

    private PageFile(IFile file, PageFileOptions options, IRowLoader? loader)
    {
        (var meta, _newestSlot) = MetaPages.Read(file);
        _options = options;
        _file = new MappedFile(file, options);
        var stored = new CommittedState(file.Path, meta, _file.View);
        if (options.CacheBytes is not null)
            _file.AdviseRandom();
        _current = PageProbe.Guard(_file, stored);
        stored.Unpin();
        FreePages free = options.ReadOnly ? new FreePages() : Scan(loader);
        _pool = new PagePool(_current, free);
        _memory = new WriteMemory(meta.PageSize);
        _defragmenter = new Defragmenter(this);
        NoteInUseBytes();
    }

    public string Path => Volatile.Read(ref _current).Path;

    /// <inheritdoc cref="IFile.IsAtPath"/>
    public bool IsAtPath => _file.IsAtPath;

    /// <inheritdoc cref="IFile.HasOnlyCachedReads"/>
    public bool HasOnlyCachedReads => _file.HasOnlyCachedReads;

    /// <summary>The size of the tree with its free pages, as etcd reports it; the file may be longer.</summary>
    public long FileBytes => Volatile.Read(ref _current).Meta.Length;

    /// <summary>The size of the current tree: without free pages, and without pages that only older states
    /// reach.</summary>
    public long InUseBytes => Volatile.Read(ref _inUseBytes);

    public int OpenReadCount => Volatile.Read(ref _openReadCount);

    internal PagePool Pool => _pool;

    internal CommittedState Current => _current;

    /// <summary>Opens the file, or creates it if it is missing or empty. Throws <see cref="PageFileLockedException"/>
    /// if another process has locked it, and <see cref="CorruptDataException"/> if it is corrupt.
    /// Unless it is read-only, all rows are compared with the checksum, or give it if it is not known.</summary>
    /// <param name="loader">Receives rows, unless the file is read-only.</param>
    /// <exception cref="UnreadablePageException">A read fails. A read-only file also throws it later.</exception>
    public static PageFile Open(IDisk disk, string path, PageFileOptions options, IRowLoader? loader = null)
    {
        if (!options.ReadOnly)
            MetaPages.CreateIfMissing(disk, path, options);

        var file = disk.Open(path, options.ReadOnly ? FileAccessMode.Read : FileAccessMode.ReadWrite);
        PageFile? opened = null;
        try
        {
            if (!options.ReadOnly && !file.TryLock())
                throw new PageFileLockedException(path);

            opened = new PageFile(file, options, loader);
            if (!options.ReadOnly)
            {
                // The newest meta page may be only in the page cache, if the last process exited before its fsync
                // succeeded. Persist it now, because the previous commit's pages are about to be treated as free.
                opened._file.RewriteAndSync(opened._newestSlot, opened._current.Meta.PageSize);
            }

            return opened;
        }
        catch
        {
            opened?.Dispose();
            file.Dispose();
            throw;
        }
    }

    /// <summary>Starts a read transaction on the latest commit.</summary>
    public ReadTransaction BeginRead()
    {
        while (true)
        {
            var state = Volatile.Read(ref _current);
            if (state.TryPin())
                return BeginRead(state);

            // Pinning fails if two commits have happened in the meantime (retry) or the file has been closed.
            ObjectDisposedException.ThrowIf(Volatile.Read(ref _isClosed), this);
        }
    }

    /// <summary>Starts a write transaction. Only one may be open at a time.</summary>
    public WriteTransaction BeginWrite() => BeginWrite(isDefragmenting: false);

    /// <summary>Makes the pages that the last commit has freed available to the next one, if that would otherwise grow
    /// the file. The older meta page still refers to those pages, so this takes an empty commit.</summary>
    /// <param name="neededBytes">The size of the rows that the next commit will add.</param>
    public void ReleaseFreedPagesFor(long neededBytes)
    {
        _pool.Reclaim();
        int pageSize = _current.Meta.PageSize;

        // A commit also rewrites old rows, its pages are not full, and some runs of free pages are too short for it.
        bool hasRoom = _pool.Free.Count * pageSize >= 2 * (neededBytes + ReleasedBytesMin);
        if (hasRoom || _pool.CountLastFreed() * pageSize < ReleasedBytesMin)
            return;
        using WriteTransaction empty = BeginWrite();
        empty.Commit();
    }

    /// <summary>Checks every page and reports all problems. This reads the whole file, so it is slow. No write
    /// transaction may be open.</summary>
    /// <param name="stopsAtDamage">Whether the first damaged page is enough. Finding the others takes a walk of the
    /// tree, which is many times slower in an aged file.</param>
    /// <param name="loader">Gets the rows of its bucket from the same pass.</param>
    public VerifyReport Verify(bool stopsAtDamage = false, IRowLoader? loader = null)
    {
        Invariant.Require(_writing is null);
        using var read = BeginRead();
        return Verifier.Run(this, read, knowsFree: !_options.ReadOnly, stopsAtDamage, loader);
    }

    /// <summary>Takes the next step of reading the file back from the disk. After the last, or one that failed, a
    /// new pass begins. No write transaction may be open.</summary>
    public ScrubStep TakeScrubStep()
    {
        Invariant.Require(_writing is null);
        ReadTransaction read = BeginRead();
        if (_scrub is null or { HasGap: true })
            _scrub = new ScrubPass(read.State.Meta);
        var step = new ScrubStep(_file, read, _scrub);
        if (step.IsLast)
            _scrub = null;
        return step;
    }

    /// <summary>Runs one defragmentation step: moves up to about <paramref name="pagesMax"/> pages towards the start of
    /// the file in one transaction, or truncates the file. Reads and writes can run between steps, and a crash at any
    /// point is safe.</summary>
    public DefragmentationStep DefragmentSome(int pagesMax)
    {
        Invariant.Require(_writing is null);
        return _defragmenter.Step(Math.Max(pagesMax, MovedPagesMin));
    }

    public void Dispose()
    {
        if (_isClosed)
            return;

        EndWriting();
        CloseFile();
    }

    /// <summary>Closes a file that has been replaced, once its open read transactions have ended. No new transactions
    /// can start.</summary>
    public void Retire()
    {
        if (_isClosed)
            return;

        EndWriting();
        Volatile.Write(ref _isRetired, true);

        // The barrier ensures that either this thread sees the last read end, or that reader sees the flag and closes
        // the file.
        Interlocked.MemoryBarrier();
        if (OpenReadCount == 0)
            CloseFile();
    }

    /// <summary>Starts a defragmentation transaction, which also releases free pages at the end of the file.</summary>
    internal WriteTransaction BeginDefragmentation() => BeginWrite(isDefragmenting: true);

    /// <summary>Takes over a pin of the state.</summary>
    internal ReadTransaction BeginRead(CommittedState pinned)
    {
        Interlocked.Increment(ref _openReadCount);
        return new ReadTransaction(this, pinned);
    }

    internal void EndRead(CommittedState state)
    {
        state.Unpin();
        if (Interlocked.Decrement(ref _openReadCount) == 0 && Volatile.Read(ref _isRetired))
            CloseFile();
    }

    internal int ReadRaw(long offset, Span<byte> destination) => _file.Read(offset, destination);

    internal void RollBack(WriteTransaction transaction)
    {
        Invariant.Require(_writing == transaction);
        foreach ((var start, int count) in transaction.Taken)
            _pool.Free.Add(start, count);
        _writing = null;
    }

    /// <summary>Writes a transaction's pages without a meta page, and returns a pinned state for reading them.
    /// </summary>
    internal CommittedState Flush(WriteTransaction transaction, PageId root)
    {
        Invariant.Require(_writing == transaction);
        var meta = new Meta(
            transaction.PageSize, root, Sequence: 0, PageId.None, transaction.HighWater, transaction.Id);
        _file.Grow(meta.Length);
        _file.Write(transaction.Writer);
        _file.Cover(meta.Length);
        return new CommittedState(_file.Path, meta, _file.View);
    }

    internal void Commit(WriteTransaction transaction, PageId root)
    {
        Invariant.Require(_writing == transaction);
        var freeList = SaveFreeList(transaction);
        var meta = new Meta(
            transaction.PageSize,
            root,
            RowChecksum.Encode(unchecked(_current.Meta.RowSum + transaction.Ledger.Change), transaction.Id),
            freeList,
            transaction.HighWater,
            transaction.Id);

        if (transaction.Writer.PageCount > 0)
        {
            _file.Grow(meta.Length);
            _file.Write(transaction.Writer);
        }

        _file.Write(meta);
        _file.Cover(meta.Length);
        var next = new CommittedState(_file.Path, meta, _file.View);
        _pool.Publish(next, transaction.Freed);
        if (transaction.Ledger.IsCorrected)
            _scrub = null; // the pass may have added up the damage that is gone now
        _scrub?.OnFreed(_current, transaction.Freed);
        _newestSlot = meta.Slot;
        _writing = null;
        Volatile.Write(ref _current, next);
        NoteInUseBytes();
    }

    /// <summary>Truncates the file towards the length that the pinned states need. They include the states of both
    /// meta pages. Returns false if another step is needed.</summary>
    internal bool ShrinkToFit()
    {
        long needed = 0;
        foreach (var state in _pool.States)
        {
            if (state.Pins > 0)
                needed = Math.Max(needed, state.Meta.Length);
        }

        // The last step includes the room that a commit adds when it grows the file. Otherwise it might never come.
        if (_file.Length - needed > _options.GrowBytes + _options.ShrinkBytes)
        {
            _file.Shrink(_file.Length - _options.ShrinkBytes);
            _file.Sync(); // or the file system would free the blocks of many steps together
            return false;
        }

        if (needed < _file.Length)
            _file.Shrink(needed);
        return true;
    }

    private WriteTransaction BeginWrite(bool isDefragmenting)
    {
        ObjectDisposedException.ThrowIf(_isClosed, this);
        Invariant.Require(!_options.ReadOnly);
        Invariant.Require(_writing is null); // also rejects writes after a failed commit
        _pool.Reclaim();

        // Never overwrite the newest meta page. In a file from a snapshot, its slot may not match its transaction ID;
        // skip one ID in that case.
        ulong id = _current.Id + 1;
        if ((int)(id % 2) == _newestSlot)
            id++;
        _writing = new WriteTransaction(this, _current, id, _memory)
        {
            IsDefragmenting = isDefragmenting,
            Observer = isDefragmenting ? null : _options.Observer,
        };
        return _writing;
    }

    private void EndWriting()
    {
        _writing?.Dispose();
        Volatile.Write(ref _isClosed, true);
        _pool.UnpinAll();
        _memory.Dispose();
    }

    private void CloseFile()
    {
        if (Interlocked.Exchange(ref _isFileClosed, 1) == 0)
            _file.Dispose();
    }

    private void NoteInUseBytes() => Volatile.Write(
        ref _inUseBytes, _current.Meta.Length - ((_pool.Free.Count + _pool.WaitingCount) * _current.Meta.PageSize));

    // Returns the free pages.
    private FreePages Scan(IRowLoader? loader)
    {
        CommittedState stored = _current;
        try
        {
            FilePassResult scan = _options.EarlierPass
                ?? new FilePass(stored, new() { Loader = loader, OnProgress = _options.OnOpening }).Finish();
            if (scan.Meta != stored.Meta)
            {
                CorruptDataException.Throw(
                    DamagedPart.Database, stored.Path, "the file has changed since it was checked");
            }

            if (!_options.AcceptsRows)
                scan.RequireSoundRows();
            FreePages free = scan.Unreachable;
            if (stored.Meta.FreeList != PageId.None)
            {
                free = new FreePages();
                StoredFreeList.Load(stored, free.Add);
            }

            ulong sequence = RowChecksum.Encode(scan.Sum, stored.Id);
            _current = new CommittedState(stored.Path, stored.Meta with { Sequence = sequence }, _file.View);
            return free;
        }
        catch
        {
            _file.Dispose();
            throw;
        }
        finally
        {
            stored.Unpin();
        }
    }

    private PageId SaveFreeList(WriteTransaction transaction)
    {
        var old = _current.Meta.FreeList;
        if (old != PageId.None)
            transaction.Free(old, StoredFreeList.PageCount(_current));
        return _options.StoreFreeList ? StoredFreeList.Save(transaction, _pool) : PageId.None;
    }
}
