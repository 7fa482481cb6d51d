using Kv.Files;
using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Runs compactions one at a time, in short steps on the compaction thread. Each waits for older reads,
/// compacts the key index, then deletes the rows that are no longer indexed, one batch per commit. The same row scan
/// computes the hash that members compare.
/// <para>If a snapshot replaces the store, this instance stops at its next step, and a new one resumes any unfinished
/// compaction of the new store.</para></summary>
internal sealed class StoreCompactor(KeySpace space, ILane lane, CompactionOptions options)
{
    private const int IndexStepSlots = 256;
    private const int PrunedPerCommit = 10_000;

    // A commit rewrites the rows that share a page with a deleted one, and the WAL's fsync waits behind that write.
    private const long RewrittenBytesMax = 1 << 20;

    private readonly KeyIndex _index = space.Index;
    private readonly ReadEpochs _epochs = space.Epochs;
    private readonly StoreFile _file = space.Backend.File;
    private readonly Queue<CompactionJob> _waiting = new();
    private readonly RowGroup _group = new();
    private readonly DroppedRevisions _dropped = new();
    private readonly CompactionHasher _hash = new();

    // Reused, because allocating a list of this size for each commit triggers full garbage collections.
    private readonly List<(Revision Revision, bool IsDelete)> _dead = [];
    private CompactionJob? _current;
    private PrunedSum? _sum;
    private byte[] _nextKey = [];
    private Revision _nextRow;
    private bool _isAnyKept;
    private long _deleted;
    private long _rewrittenBytes;
    private int _unfinished;

    public CompactionHashes Hashes { get; } = new();

    /// <summary>Whether all scheduled compactions have finished. Thread-safe.</summary>
    public bool IsIdle => Volatile.Read(ref _unfinished) == 0;

    /// <summary>Counts a scheduled compaction as unfinished. It may begin once its scheduled revision is durable.
    /// </summary>
    public void Announce() => Interlocked.Increment(ref _unfinished);

    /// <summary>Starts a compaction that was announced. Thread-safe.</summary>
    public void Begin(CompactionJob job) => lane.Post(() =>
    {
        _waiting.Enqueue(job);
        if (_current is null)
            StartNext();
    });

    private bool IsCommitFull => _dead.Count >= PrunedPerCommit || _rewrittenBytes >= RewrittenBytesMax;

    private void StartNext()
    {
        if (!_waiting.TryDequeue(out _current))
            return;

        _nextKey = [];
        _nextRow = default;
        _hash.Begin();
        _isAnyKept = false;
        _deleted = 0;
        _sum = null;
        _dropped.Begin(_current.Revision);
        options.Observer?.OnStarting(_current.Revision);
        bool isDrained;
        lock (space.IndexLock)
            isDrained = _epochs.Drain(() => lane.Post(IndexStep));
        if (isDrained)
            IndexStep();
    }

    private void IndexStep()
    {
        var scan = new IndexScan(new KeyRange(_nextKey, KeyRange.All.End));
        int budget = IndexStepSlots;
        lock (space.IndexLock)
            _isAnyKept |= _index.Compact(ref scan, _current!.Revision, ref budget, _dropped);

        bool isDone = scan.IsDone;
        _nextKey = isDone ? [] : scan.Next.ToArray();
        scan.Dispose();
        if (isDone)
            options.Observer?.OnIndexCompacted();
        lane.Post(isDone ? RowStep : IndexStep);
    }

    private void RowStep()
    {
        CompactionJob job = _current!;
        options.Observer?.OnStepping();
        StoreView view = space.Backend.Hold();
        if (view.Pages.File != _file)
        {
            Backend.Release(view);
            return;
        }

        var cursor = new RowCursor(view, _nextRow);
        bool isMore = true;
        for (long rows = 0; rows < options.StepRows && isMore && !IsCommitFull; rows += RowGroup.RowsMax)
        {
            isMore = _group.Fill(ref cursor, view, job.Revision);
            if (isMore)
                Sort(view, job);
        }

        Backend.Release(view);
        options.Observer?.OnStepped();
        if (!isMore)
            Prune(job.Revision, Finish);
        else if (IsCommitFull)
            Prune(finished: null, RowStep);
        else
            lane.Post(RowStep);
    }

    // Decides which rows of the group to keep and which to delete. It also computes the hash that StoreHash would have
    // returned just before this compaction.
    private void Sort(StoreView view, CompactionJob job)
    {
        Span<bool> isKept = stackalloc bool[RowGroup.RowsMax];
        FindKept(view, isKept[.._group.Count]);
        bool isAnyDead = isKept[.._group.Count].Contains(false);
        for (int index = 0; index < _group.Count; index++)
        {
            (Revision revision, bool isDelete, ValueSlice row) = _group.Rows[index];
            bool isOld = revision.Main <= job.Previous;
            bool isPassed = isOld && ((_isAnyKept && !isKept[index]) || (isDelete && revision.Main == job.Previous));
            if (job.KeepsHash)
                _hash.Add(revision, isDelete, view.Read(row), isHashed: !isPassed, isKept[index]);
            if (!isKept[index])
                _dead.Add((revision, isDelete));
            else if (isAnyDead)
                _rewrittenBytes += row.Length;
        }

        Revision last = _group.Rows[_group.Count - 1].Revision;
        _nextRow = last with { Sub = last.Sub + 1 };
    }

    // The index has had every row since it was written or loaded, so only those that it has just dropped are missing.
    private void FindKept(StoreView view, Span<bool> isKept)
    {
        bool isKnown = true;
        for (int index = 0; index < isKept.Length; index++)
        {
            bool? isDropped = _dropped.Contains(_group.Rows[index].Revision);
            isKept[index] = isDropped == false;
            isKnown &= isDropped is not null;
        }

        if (isKnown)
            return;
        lock (space.IndexLock)
        {
            for (int index = 0; index < isKept.Length; index++)
            {
                (Revision revision, _, ValueSlice row) = _group.Rows[index];
                if (_dropped.Contains(revision) is null)
                    isKept[index] = _index.FindRow(RowGroup.KeyOf(view, row), revision) is not null;
            }
        }
    }

    private void Prune(long? finished, Action next)
    {
        _deleted += _dead.Count;
        _sum ??= new PrunedSum(_dropped.Sum);

        // A row with a damaged key or revision can be taken for a dead one, or the reverse.
        if (finished is not null && _deleted != _dropped.Count)
            CorruptDataException.Throw($"{_file.Pages.Path}, revisions up to {finished}", PageFile.WrongRows);

        // Small commits would be too slow at one per batch interval.
        bool commitsNow = _rewrittenBytes >= RewrittenBytesMax;
        _rewrittenBytes = 0;
        space.Backend.Prune(new PrunedRows(_file, _dead, finished, () => lane.Post(Resume)) { Sum = _sum }, commitsNow);

        void Resume()
        {
            _dead.Clear();
            next();
        }
    }

    private void Finish()
    {
        CompactionJob job = _current!;
        _current = null;
        bool wasDamaged = _sum!.Found != _sum.Written;
        if (wasDamaged)
            options.Observer?.OnDamageDeleted(job.Revision);

        // The hash includes the deleted rows. With their damage, it would get a member with sound data outvoted.
        bool keepsHash = job.KeepsHash && !wasDamaged;
        uint hash = keepsHash ? _hash.Value : 0;
        _hash.End(job.Revision);
        if (keepsHash)
            Hashes.Add(new KeyValueHash(hash, job.Previous, job.Revision));
        Interlocked.Decrement(ref _unfinished);
        options.Observer?.OnFinished(job.Revision, _deleted, hash);
        job.Finished?.Invoke();
        StartNext();
    }
}
