using Kv.Files;

namespace Kv.Store;

/// <summary>Runs compactions one at a time, in short steps on the compaction thread. Each waits for older reads,
/// compacts the key index, computes the hash that members compare, and then deletes the rows that the index has
/// dropped, one batch per commit. It reads no other rows. Between its steps it rests for as long as
/// <see cref="CompactionOptions.Pace"/> says. Compactions that wait together run as one.
/// <para>If a snapshot replaces the store, this instance stops at its next step, and a new one resumes any unfinished
/// compaction of the new store.</para></summary>
internal sealed class StoreCompactor(KeySpace space, ILane lane, CompactionOptions options)
{
    // The number of keys and old revisions that one step touches while all reads and writes wait for the index lock.
    private const int IndexStepRows = 1024;

    private readonly KeyIndex _index = space.Index;
    private readonly ReadEpochs _epochs = space.Epochs;
    private readonly StoreFile _file = space.Backend.File;
    private readonly List<CompactionJob> _waiting = [];
    private readonly DeletionBatch _batch = new();
    private readonly List<RowSummary> _droppedInStep = [];
    private bool _isRunning;
    private int _unfinished;
    private long _finishedRevision = -1;

    public CompactionHashes Hashes { get; } = new();

    /// <summary>Whether all scheduled compactions have finished. Thread-safe.</summary>
    public bool IsIdle => Volatile.Read(ref _unfinished) == 0;

    /// <inheritdoc cref="MvccStore.FinishedCompactRevision"/>
    public long FinishedRevision
    {
        get => Volatile.Read(ref _finishedRevision);
        init => _finishedRevision = value;
    }

    /// <summary>Counts a scheduled compaction as unfinished. It may begin once its scheduled revision is durable.
    /// </summary>
    public void Announce() => Interlocked.Increment(ref _unfinished);

    /// <summary>Starts a compaction that was announced. Thread-safe.</summary>
    public void Begin(CompactionJob job) => lane.Post(() =>
    {
        _waiting.Add(job);
        if (!_isRunning)
            StartNext();
    });

    private void StartNext()
    {
        _isRunning = _waiting.Count > 0;
        if (!_isRunning)
            return;
        var run = new Run([.. _waiting]);
        _waiting.Clear();
        options.Observer?.OnStarting(run.Job.Revision);

        bool isDrained;
        lock (space.IndexLock)
            isDrained = _epochs.Drain(() => lane.Post(() => FirstStep(run)));
        if (isDrained)
            FirstStep(run);
    }

    private void FirstStep(Run run)
    {
        options.Pace?.OnStarting();
        IndexStep(run, from: []);
    }

    private void IndexStep(Run run, byte[] from)
    {
        if (space.Backend.File != _file)
            return;

        var scan = new IndexScan(new KeyRange(from, KeyRange.All.End));
        int budget = IndexStepRows;
        lock (space.IndexLock)
        {
            options.Observer?.OnIndexLocked();
            run.IsAnyKept |= _index.Compact(ref scan, run.Job.Revision, ref budget, _droppedInStep);
        }

        options.Observer?.OnIndexUnlocked();
        byte[]? next = scan.IsDone ? null : scan.Next.ToArray();
        scan.Dispose();

        // Sorting and packing the rows takes longer than dropping them, so it happens outside the lock.
        _droppedInStep.ForEach(run.Dropped.Add);
        _droppedInStep.Clear();
        if (next is not null)
        {
            RestBefore(run, CompactionStage.Index, () => IndexStep(run, next));
            return;
        }

        options.Observer?.OnIndexCompacted();
        if (run.KeepsHash)
            run.Hash = StoreHash.OfCompaction(_file.Rows, run.Job, run.Dropped, run.IsAnyKept);
        lane.Post(() => RowStep(run, run.Dropped.TakeSorted().GetEnumerator()));
    }

    private void RowStep(Run run, IEnumerator<RowSummary> dropped)
    {
        options.Observer?.OnStepping();
        StoreView view = space.Backend.Hold();
        bool isMore;
        try
        {
            if (view.Pages.File != _file)
                return;
            isMore = _batch.Fill(view, dropped, options.StepRows);
        }
        finally
        {
            Backend.Release(view);
        }

        options.Observer?.OnStepped();
        if (!isMore)
            Prune(run, finished: run.Job.Revision, () => Finish(run));
        else if (_batch.IsFull)
            Prune(run, finished: null, () => RestBefore(run, CompactionStage.Rows, () => RowStep(run, dropped)));
        else
            lane.Post(() => RowStep(run, dropped));
    }

    private void Prune(Run run, long? finished, Action next)
    {
        run.DeletedCount += _batch.Rows.Count;
        var rows = new PrunedRows(_file, _batch.Rows, finished, () => lane.Post(Resume))
        {
            OnDamage = () => run.HasDeletedDamage = true,
        };
        space.Backend.Prune(rows);

        void Resume()
        {
            _batch.Clear();
            next();
        }
    }

    private void RestBefore(Run run, CompactionStage stage, Action nextStep)
    {
        bool isAnotherWaiting = Volatile.Read(ref _unfinished) > run.Jobs.Length;
        if (options.Pace is { } pace)
            pace.Rest(stage, isAnotherWaiting, resume: () => lane.Post(nextStep));
        else
            lane.Post(nextStep);
    }

    private void Finish(Run run)
    {
        if (run.HasDeletedDamage)
            options.Observer?.OnDamageDeleted(run.Job.Revision);
        if (run.Hash is { } hash)
            Hashes.Add(hash);
        Volatile.Write(ref _finishedRevision, run.Job.Revision);
        Interlocked.Add(ref _unfinished, -run.Jobs.Length);
        options.Observer?.OnFinished(run.Job.Revision, run.DeletedCount, run.Hash?.Hash ?? 0);
        foreach (CompactionJob job in run.Jobs)
            job.Finished?.Invoke();
        StartNext();
    }

    /// <summary>The state of one or more merged compactions.</summary>
    private sealed class Run(CompactionJob[] jobs)
    {
        public CompactionJob[] Jobs => jobs;

        /// <summary>The newest one, which drops all that the others would.</summary>
        public CompactionJob Job => jobs[^1];

        /// <summary>The hash of a compaction covers the rows that its predecessor has left, and merged compactions
        /// never produce that state.</summary>
        public bool KeepsHash => jobs is [{ KeepsHash: true }];

        public RowSorter Dropped { get; } = new();

        public bool IsAnyKept { get; set; }

        public KeyValueHash? Hash { get; set; }

        public long DeletedCount { get; set; }

        public bool HasDeletedDamage { get; set; }
    }
}
