using Etcdserverpb;
using Kv.Backup;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Files.Snap;
using Kv.Primitives;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;

namespace Kv.Tools.DataFiles;

/// <summary>Turns a copy of a member's directory into the only member of a new cluster. It applies the whole WAL to the
/// database file in place, and then replaces the membership and the WAL. Entries beyond the commit index are applied
/// too, because the leader may have acknowledged them.
/// <para>After an interruption, the next run continues; see <see cref="DetachFiles"/>.</para></summary>
internal sealed class DirectoryDetach(IDisk disk, MemberFiles files, ClusterMember self)
{
    private static readonly string[] LogSuffixes = [".wal", ".tmp", ".broken"];

    private readonly DetachFiles _steps = new(disk, files);

    public ulong ClusterId { get; } = MemberIds.OfCluster([self.Id]);

    /// <summary>Tests use smaller files.</summary>
    public LogOptions Log { get; init; } = new();

    public PageFileOptions Pages { get; init; } = new();

    /// <summary>A lower revision is raised to this one.</summary>
    public long MinRevision { get; init; }

    /// <summary>A lower auth revision is raised to this one.</summary>
    public long MinAuthRevision { get; init; }

    public RootLogin? Root { get; init; }

    private OfflineStore Database => new(disk, files, Pages);

    /// <returns>False if the directory already belongs to the new cluster.</returns>
    /// <exception cref="CommandFailedException">The directory is empty, or holds keys of etcd's API v2.</exception>
    /// <exception cref="CorruptDataException">The files are damaged.</exception>
    /// <exception cref="IOException">The directory is in use, or the disk failed.</exception>
    public bool Run()
    {
        _steps.LockDatabase()?.Dispose();
        bool isResumed = _steps.IsNextLogComplete;
        if (isResumed)
            _steps.Finish();
        if (!_steps.IsReplacing)
        {
            if (HasNewClusterId())
                return isResumed;
            ApplyLog();
        }

        _steps.BeginReplacing();
        if (MinRevision > 0)
            Database.RaiseRevision(MinRevision);
        if (Root is not null)
            Database.AddRoot(Root, ClusterId);
        if (MinAuthRevision > 0)
            Database.RaiseAuthRevision(MinAuthRevision);
        Replace();
        _steps.Finish();
        return true;
    }

    private bool HasNewClusterId() => !_steps.IsApplying && LogReader.Exists(disk, files.Log)
        && LogReader.Summarize(disk, files.Log).Metadata.ClusterId == ClusterId;

    private void ApplyLog()
    {
        MemberData data = MemberData.Read(disk, _steps.Current)
            ?? throw new CommandFailedException($"{files.Root} has no data to detach; check --data-dir");
        if (data.V2Keys.First is { } key)
        {
            throw new CommandFailedException(
                $"{files.Root} holds keys of etcd's API v2, including {key}, which a detach would drop. Export and "
                + "delete them with etcd 3.5 first");
        }

        // Load the store before the WAL is moved, so that a damaged row leaves the directory as it was.
        new SnapshotFiles(disk, files).Recover(data.Log);
        using Backend backend = Database.OpenDatabase();
        StoreParts store = OfflineStore.Load(backend);
        _steps.BeginApplying(DirectoryReport.Of(data));

        LogMetadata old = data.Log.Metadata;
        OfflineStore.Apply(store, data);

        // Another member's corruption says nothing about this copy. An alarm without a member concerns all of them.
        foreach (AlarmMember alarm in store.Alarms.Raised(AlarmType.Corrupt))
        {
            if (alarm.MemberID != old.NodeId && alarm.MemberID != 0 && !store.Alarms.IsOfSeal(alarm))
                store.Alarms.Deactivate(alarm.MemberID, alarm.Alarm);
        }

        backend.ForceCommit();
    }

    // The new history starts with a snapshot and has no earlier entries, so a member that joins gets the database file.
    private void Replace()
    {
        using Backend backend = Database.OpenDatabase();
        ClearNextLog();
        foreach (string name in SnapDirectory.Names(disk, files.Snapshots))
            disk.DeleteFile(Path.Combine(files.Snapshots, name));

        var alarms = new AlarmStore(backend);
        foreach (AlarmMember alarm in alarms.Raised(AlarmType.None).Where(each => !alarms.IsOfSeal(each)))
        {
            alarms.Deactivate(alarm.MemberID, alarm.Alarm);
            alarms.Activate(self.Id, alarm.Alarm);
        }

        var members = new MembershipStore(backend);
        var first = new EntryId(backend.Term + 1, backend.ConsistentIndex + 1);
        LogSnapshot start = OfflineStore.CommitAlone(backend, members, self, new HashSet<ulong>(), first);
        SnapDirectory.Save(
            disk, files.Snapshots, new SnapFile(start.Index, start.Term, start.ConfState!, members.ToV2StoreJson()));
        WriteNextLog(start);
    }

    // The directory itself stays, because it records the progress.
    private void ClearNextLog()
    {
        foreach (string name in disk.List(_steps.NextLog))
        {
            string path = Path.Combine(_steps.NextLog, name);
            if (!LogSuffixes.Contains(Path.GetExtension(name)))
                continue;
            if (disk.DirectoryExists(path))
                disk.DeleteDirectory(path);
            else
                disk.DeleteFile(path);
        }

        disk.SyncDirectory(_steps.NextLog);
    }

    private void WriteNextLog(in LogSnapshot start)
    {
        string building = Path.Combine(_steps.NextLog, "new.tmp");
        using (var log = LogWriter.Create(disk, building, new LogMetadata(self.Id, ClusterId), Log))
        {
            log.AppendSnapshot(start);
            log.AppendState(new LogState(start.Term, Vote: 0, Commit: start.Index));
            log.Close();
        }

        foreach (string name in disk.List(building))
            disk.Rename(Path.Combine(building, name), Path.Combine(_steps.NextLog, name));
        disk.SyncDirectory(building);
        disk.DeleteDirectory(building);
        disk.SyncDirectory(_steps.NextLog);
    }
}
