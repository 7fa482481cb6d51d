using System.Diagnostics;
using System.Text;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Server.Logging;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Server.Pacing;
using Kv.Store;

namespace Kv.Server.Maintenance;

/// <summary>Whole-store operations for request handlers, such as snapshots, hashes and defragmentation. Each runs on
/// the lane that owns the affected state.</summary>
internal sealed class StoreMaintenance(
    StoreParts store, ILane applyLane, UpkeepPacer pacer, NodeDiagnostics diagnostics)
{
    // The hash of an empty key space, which covers only the bucket's name.
    private static readonly uint EmptyHash = Crc32C.Compute("key"u8);

    private static readonly TimeSpan CompactionPollInterval = TimeSpan.FromMilliseconds(5);

    private readonly OneAtATime _compactionPolls = new();
    private readonly OneAtATime _defragmentations = new();
    private readonly OnlineDefragmentation _defragmentation = new(store, pacer);

    /// <summary>The page file's storage version. Empty for etcd versions before 3.6, which do not record it. A file
    /// from kv-node may lack it too, and then has the cluster's version.</summary>
    public string StorageVersion =>
        store.Backend.TryGet(StoreBucket.Meta, "storageVersion"u8, out byte[] version)
            ? Encoding.ASCII.GetString(version)
            : Version.TryParse(store.Members.Version, out Version? cluster) && cluster >= new Version(3, 6)
                ? cluster.ToString(3)
                : "";

    /// <summary>Waits until everything applied so far is committed to the page file.</summary>
    public Task CommitAsync()
    {
        var committed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        applyLane.Post(() => store.Backend.ForceCommit(committed.SetResult));
        return committed.Task;
    }

    /// <summary>Opens a snapshot that includes everything applied before this call.</summary>
    public async Task<SnapshotReader> BeginSnapshotAsync() =>
        new(await BeginReadAsync(), diagnostics.Metrics.Disk.Snapshot, diagnostics.Log);

    /// <summary>Returns free pages to the file system. It works in small steps, so other work continues.</summary>
    /// <param name="deadline">The caller's deadline, which limits how long the work rests.</param>
    public async Task ShrinkAsync(DateTime deadline, CancellationToken cancellationToken)
    {
        using IDisposable waiting = pacer.AddWaitingCaller(deadline);
        using OneAtATime.Exit exit = await _defragmentations.EnterAsync(cancellationToken);

        // Scripts defragment right after a compaction, whose rows may still be in the file.
        await UntilFinishedAsync(store.Kv.CompactRevision, cancellationToken);

        DiskMetrics metrics = diagnostics.Metrics.Disk;
        long start = Stopwatch.GetTimestamp();
        long before = store.Backend.FileBytes;
        Log.StartingDefragment(diagnostics.Log);
        metrics.DefragmentInFlight.Increment();
        try
        {
            await _defragmentation.RunAsync(cancellationToken);
        }
        finally
        {
            metrics.DefragmentInFlight.Decrement();
            metrics.Defragment.ObserveSince(start);
        }

        long after = store.Backend.FileBytes;
        Log.FinishedDefragment(
            diagnostics.Log, after, after - before, store.Backend.InUseBytes, Stopwatch.GetElapsedTime(start));
    }

    /// <summary>Hashes the whole page file, excluding the keys that differ between members.</summary>
    public async Task<uint> HashAsync(CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        await CommitAsync();
        uint hash = await StoreScans.RunAsync(
            () => BackendHash.Compute(store.Backend, cancellationToken), cancellationToken);
        diagnostics.Metrics.Mvcc.Hash.ObserveSince(start);
        return hash;
    }

    /// <summary>Hashes the keys at a revision; 0 means the current revision. Throws with etcd's status on failure.
    /// </summary>
    public async Task<KeyValueHash> HashKvAsync(long revision, HashSource source, CancellationToken cancellationToken)
    {
        if (revision < 0)
            return new KeyValueHash(EmptyHash, store.Kv.CompactRevision, revision); // as in etcd

        long start = Stopwatch.GetTimestamp();
        (KvError error, KeyValueHash hash) = await StoreScans.HashAsync(store.Kv, revision, source, cancellationToken);
        diagnostics.Metrics.Mvcc.HashOfRevision.ObserveSince(start);
        GrpcErrors.ThrowIfRefused(error);
        return hash;
    }

    /// <summary>Waits until a committed compaction has removed the old revisions from the page file.</summary>
    /// <param name="deadline">The caller's deadline, which limits how long the compaction rests.</param>
    public async Task UntilCompactedAsync(long revision, DateTime deadline, CancellationToken cancellationToken)
    {
        using IDisposable waiting = pacer.AddWaitingCaller(deadline);
        await UntilFinishedAsync(Math.Max(revision, store.Kv.CompactRevision), cancellationToken);
    }

    private async Task<ReadTransaction> BeginReadAsync()
    {
        await CommitAsync();
        return store.Backend.BeginRead();
    }

    private async Task UntilFinishedAsync(long revision, CancellationToken cancellationToken)
    {
        using (await _compactionPolls.EnterAsync(cancellationToken))
        {
            using var timer = new PeriodicTimer(CompactionPollInterval, pacer.Time);
            while (store.Kv.FinishedCompactRevision < revision)
                await timer.WaitForNextTickAsync(cancellationToken);
        }

        await CommitAsync();
    }
}
