using Kv.Files.Log;
using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Takes periodic snapshots so that the WAL can be truncated. After enough entries or bytes, it commits the
/// database file, records the snapshot in the WAL and purges older files. Other work continues between these steps. A
/// crash between them only leaves the WAL longer than necessary.</summary>
public sealed class Checkpoints(
    SnapshotFiles files,
    StoreParts store,
    ILog log,
    Inbox inbox,
    CheckpointOptions options,
    ICheckpointObserver? observer = null)
{
    private ulong _last;
    private long _bytes;
    private bool _isUnderWay;
    private string? _downgradedTo;

    /// <summary>Returns what archivers still need of the WAL, or null. Called on the WAL thread.</summary>
    public Func<HeldLog?>? Hold { get; init; }

    /// <summary>Sets the index of the WAL's newest snapshot. Call this at startup and after installing a snapshot.
    /// </summary>
    public void StartFrom(ulong index)
    {
        _last = index;
        _bytes = 0;
    }

    /// <summary>Called on the apply thread after each batch.</summary>
    /// <param name="applied">The batch's last entry.</param>
    /// <param name="bytes">The size of the batch's entries in memory.</param>
    /// <param name="conf">The membership after the batch.</param>
    public void OnApplied(EntryId applied, long bytes, ConfState conf)
    {
        _bytes += bytes;
        bool isDue = applied.Index >= _last + options.EntriesMax || _bytes >= options.BytesMax;
        if (!HasJustDowngraded() && (!isDue || Volatile.Read(ref _isUnderWay)))
            return;

        observer?.OnTriggered(applied.Index, _last);
        StartFrom(applied.Index);
        Volatile.Write(ref _isUnderWay, true);
        var snapshot = new LogSnapshot(applied.Index, applied.Term, ConfStates.ToLog(conf));
        byte[] members = store.Members.ToV2StoreJson();
        store.Backend.ForceCommit(() => log.Post(writer => Record(writer, snapshot, members)));
    }

    // An older etcd refuses to start if an entry after the newest snapshot has set a later version.
    private bool HasJustDowngraded()
    {
        string? before = _downgradedTo;
        _downgradedTo = store.Members.Downgrade == store.Members.Version ? store.Members.Version : null;
        return _downgradedTo is not null && _downgradedTo != before;
    }

    private void Record(LogWriter writer, LogSnapshot snapshot, byte[] members)
    {
        files.RecordOwn(writer, snapshot, members, observer);
        writer.ReleaseTo(snapshot.Index);
        if (options.SegmentsMax > 0)
            ReportPurged(files.LogDirectory, writer.Purge(options.SegmentsMax, Hold?.Invoke()));
        ReportPurged(files.Directory, files.Purge(snapshot.Index, options.SnapFilesMax));
        Volatile.Write(ref _isUnderWay, false);
        inbox.Post(ReplicaEvent.SnapshotTaken);
    }

    private void ReportPurged(string directory, int count)
    {
        if (count > 0)
            observer?.OnPurged(directory, count);
    }
}

/// <summary>How often snapshots are taken, and how many files are kept.</summary>
/// <param name="EntriesMax">The number of applied entries that triggers a snapshot.</param>
/// <param name="SegmentsMax">The number of WAL segments to keep; 0 keeps all.</param>
/// <param name="SnapFilesMax">The number of .snap files to keep; 0 keeps all.</param>
public sealed record CheckpointOptions(ulong EntriesMax, int SegmentsMax, int SnapFilesMax)
{
    /// <summary>The size of applied entries that triggers a snapshot. etcd counts only entries, so it keeps 10,000 in
    /// memory however large they are.</summary>
    public long BytesMax { get; set; } = 128 * 1024 * 1024;
}
