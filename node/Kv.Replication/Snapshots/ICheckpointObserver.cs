using Kv.Files.Snap;

namespace Kv.Replication;

/// <summary>Observes snapshots and WAL purging, for metrics and logs. Must not block.</summary>
public interface ICheckpointObserver : ISnapObserver
{
    /// <summary>Called on the apply thread when a snapshot is triggered.</summary>
    void OnTriggered(ulong applied, ulong lastSnapshot);

    /// <summary>Called on the WAL thread when the snapshot has been recorded in the WAL.</summary>
    void OnRecorded(ulong snapshot);

    /// <summary>Called on the WAL thread after one or more obsolete files were deleted from
    /// <paramref name="directory"/>.</summary>
    void OnPurged(string directory, int files);
}
