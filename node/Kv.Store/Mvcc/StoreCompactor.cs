using Kv.Files;

namespace Kv.Store;

/// <summary>Runs compactions one at a time, in short steps on the compaction thread. Each waits for older reads,
/// compacts the key index, computes the hash that members compare, and then deletes the rows that the index has
/// dropped, one batch per commit. It reads no other rows. Compactions that have had to wait run as one.
/// <para>If a snapshot replaces the store, this instance stops at its next step, and a new one resumes any unfinished
/// compaction of the new store.</para></summary>
internal sealed class StoreCompactor(KeySpace space, ILane lane, CompactionOptions options)
{
    private const int IndexStepSlots = 256;

    private readonly KeyIndex _index = space.Index;
    private readonly ReadEpochs _epochs = space.Epochs;
    private readonly StoreFile _file = space.Backend.File;
    private readonly List<CompactionJob> _waiting = [];
    private readonly DeletionBatch _batch = new();
    private bool _isRunning;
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
            isDrained = _epochs.Drain(() => lane.Post(() => IndexStep(run, from: [])));
        if (isDrained)
            IndexStep(run, from: []);
    }

    private void IndexStep(Run run, byte[] from)
    {
        var scan = new IndexScan(new KeyRange(from, KeyRange.All.End));
        int budget = IndexStepSlots;
        lock (space.IndexLock)
            run.IsAnyKept |= _index.Compact(ref scan, run.Job.Revision, ref budget, run.Dropped);
        byte[]? next = scan.IsDone ? null : scan.Next.ToArray();
        scan.Dispose();
        if (next is not null)
        {
            lane.Post(() => IndexStep(run, next));
            return;
        }

        options.Observer?.OnIndexCompacted();
        if (run.Job.KeepsHash)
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
            Prune(run, finished: null, () => RowStep(run, dropped));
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

        // Commits of few rows would be too slow at one per batch interval.
        space.Backend.Prune(rows, commitsNow: _batch.IsHeavy);

        void Resume()
        {
            _batch.Clear();
            next();
        }
    }

    private void Finish(Run run)
    {
        if (run.HasDeletedDamage)
            options.Observer?.OnDamageDeleted(run.Job.Revision);
        if (run.Hash is { } hash)
            Hashes.Add(hash);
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

        public RowSorter Dropped { get; } = new();

        public bool IsAnyKept { get; set; }

        public KeyValueHash? Hash { get; set; }

        public long DeletedCount { get; set; }

        public bool HasDeletedDamage { get; set; }
    }
}
