using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.CompilerServices;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Files.Snap;
using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Manages the files in the snap directory. A snapshot from the leader goes through these steps, each durable
/// before the next:
/// <code>
/// thread     step                                           after a crash in this step
/// receiver   write tmp*, check it, name it index.snap.db    the file is ignored
/// WAL        write term-index.snap, record, commit index    the leader sends another snapshot
/// apply      rename index.snap.db to db                     <see cref="Recover"/> renames it at startup
/// </code></summary>
public sealed class SnapshotFiles(IDisk disk, MemberFiles files)
{
    private const string ReceivedSuffix = ".snap.db";
    private const int IndexDigits = 16;

    public string Directory => files.Snapshots;

    public string LogDirectory => files.Log;

    public MemberMarks Marks { get; } = new(disk, files);

    /// <summary>Whether the memory can take more of a second key index.</summary>
    public Func<bool> HasRoom { get; init; } = static () => true;

    /// <summary>Called with the bytes of a received file that have been checked or loaded.</summary>
    public Action<long>? OnProgress { get; init; }

    // The check of the file that was admitted last. If Raft ignores its snapshot, the garbage collector drops both.
    private readonly ConditionalWeakTable<Snapshot, CheckedStore?> _checked = [];

    // A later file can take an earlier one's name, so a name and its check change together.
    private readonly Lock _naming = new();

    // The index of the newest snapshot recorded since startup. Used only on the WAL thread.
    private ulong _recorded;
    private int _admitted;

    /// <summary>How many database files have been admitted. Thread-safe.</summary>
    public int AdmittedCount => Volatile.Read(ref _admitted);

    /// <summary>Records a snapshot from the leader in the WAL. It takes effect once the matching commit index is on
    /// disk. Call on the WAL thread.</summary>
    public void RecordReceived(LogWriter writer, Snapshot snapshot)
    {
        var record = new LogSnapshot(snapshot.Id.Index, snapshot.Id.Term, ConfStates.ToLog(snapshot.Conf));

        // A .snap file without a v2 store would be invalid. TryAdmit adds one if the leader sent none.
        if (!snapshot.Data.IsEmpty)
            Save(record, snapshot.Data);
        _recorded = Math.Max(_recorded, record.Index);
        writer.AppendSnapshot(record);
    }

    /// <summary>Records a local snapshot in the WAL and syncs it. Does nothing if a snapshot from the leader has
    /// superseded it. Call on the WAL thread.</summary>
    public void RecordOwn(
        LogWriter writer, in LogSnapshot snapshot, ReadOnlyMemory<byte> members, ICheckpointObserver? observer)
    {
        if (snapshot.Index <= _recorded)
            return;
        Save(snapshot, members, observer);
        _recorded = snapshot.Index;

        // WAL readers ignore snapshots beyond the commit index, and the WAL's commit index may lag. Raise it now,
        // because the entries before this snapshot are about to be purged.
        LogState state = writer.State;
        writer.AppendState(state with { Commit = Math.Max(state.Commit, snapshot.Index) });
        writer.AppendSnapshot(snapshot);
        writer.Sync();
        observer?.OnRecorded(snapshot.Index);
    }

    /// <summary>Replaces the WAL with one that starts at a local snapshot. Call on the WAL thread.</summary>
    internal void Rewrite(LogWriter writer, in LogSnapshot snapshot, byte[] members, LogEntry[] entries)
    {
        // Its volume may be unmounted, or a restored member may have got the path.
        if (!writer.OwnsDirectory())
            throw new IOException($"{files.Log} has been deleted or replaced, and may belong to another member now");
        if (snapshot.Index > 0)
            Save(snapshot, members);
        writer.Rewrite(snapshot, entries);
        _recorded = Math.Max(_recorded, snapshot.Index);
    }

    /// <summary>Deletes obsolete received database files, and all but the newest <paramref name="keep"/> .snap files (0
    /// keeps all). Returns the number of .snap files deleted. Call on the WAL thread.</summary>
    public int Purge(ulong applied, int keep)
    {
        foreach (string name in disk.List(files.Snapshots))
        {
            if (TryParse(name, out ulong index) && index <= applied)
                disk.DeleteFile(Path.Combine(files.Snapshots, name));
        }

        return keep > 0 ? SnapDirectory.Purge(disk, files.Snapshots, keep) : 0;
    }

    /// <summary>Checks all rows of a received database file, gives it its name, and returns the message
    /// to pass to Raft. This must happen first, because recording the snapshot in the WAL cannot be undone. Until then
    /// the file needs a name of its own: an earlier file with the same reported index may be waiting for installation.
    /// <para>etcd may send a file that is newer than the index in its message. Installing it at that index would put
    /// the database ahead of the WAL, which after a crash looks like lost WAL data. So the returned message has the
    /// file's own index and membership, except for etcd 3.4, whose files do not record the term.</para></summary>
    public bool TryAdmit(
        Message message,
        string received,
        [NotNullWhen(true)] out Message? admitted,
        [NotNullWhen(false)] out string? finding)
    {
        admitted = null;
        Snapshot found;
        CheckedStore? loaded;
        try
        {
            loaded = StoreSnapshot.Read(disk, received, store => store.CheckAndLoad(HasRoom, OnProgress));
            (found, finding) = StoreSnapshot.Read(disk, received, store => Judge(message, store));
        }
        catch (CorruptDataException damage)
        {
            finding = damage.Finding;
            return false;
        }

        if (finding is not null)
            return false;
        Marks.MarkCopy(found.Id.Index);
        Interlocked.Increment(ref _admitted);
        lock (_naming)
        {
            _checked.Clear();
            disk.Rename(received, files.ReceivedPageFile(found.Id.Index));
            _checked.Add(found, loaded);
        }

        disk.SyncDirectory(files.Snapshots);
        admitted = message.With(found);
        return true;
    }

    private static (Snapshot Found, string? Finding) Judge(Message message, StoreSnapshot store)
    {
        Snapshot snapshot = message.Snapshot!;
        if (store.Index < snapshot.Id.Index)
            return (snapshot, Mismatch(store.Index, snapshot.Id.Index));
        bool isFurther = store.Index > snapshot.Id.Index && store.Term > 0 && store.Term <= message.Term;
        if (!isFurther)
            return (WithMembers(snapshot, store), null);
        if (LaterConf(snapshot.Conf, store) is not { } conf)
        {
            return (snapshot, "the membership changed while the snapshot was taken, and the records of it in the "
                + "database file disagree; the leader will send another snapshot");
        }

        MemberList members = MembershipRecovery.After(snapshot, conf, store.Members);
        return (new Snapshot(new EntryId(store.Term, store.Index), conf, members.ToV2StoreJson()), null);
    }

    // An etcd 3.8 leader sends no v2 store. Without one there would be no .snap file, which etcd up to 3.6 needs to
    // start, and in which a member with a damaged database finds its peers.
    private static Snapshot WithMembers(Snapshot snapshot, StoreSnapshot store) => snapshot.Data.IsEmpty
        ? new Snapshot(snapshot.Id, snapshot.Conf, MembershipRecovery.Of(snapshot, store.Members).ToV2StoreJson())
        : snapshot;

    // Returns the membership at the database file's index, if the message describes an earlier one. The file has two
    // membership records, and older etcd versions may have left either one wrong; see MembershipRecovery.
    private static ConfState? LaterConf(ConfState reported, StoreSnapshot store)
    {
        ConfState stored = ConfStates.Stored(store) ?? reported;
        ConfState listed = ConfStates.Listed(store);
        if (stored.Equals(reported) || stored.IsJoint || ConfStates.HaveSameMembers(stored, listed))
            return stored;
        return ConfStates.HaveSameMembers(reported, listed) ? reported : null;
    }

    /// <summary>Durably renames the received database file over the current one. Open handles to the old file stay
    /// valid.</summary>
    /// <exception cref="CorruptDataException">The received file is older than the WAL's snapshot record.</exception>
    public void PutInPlace(ulong index)
    {
        string received = files.ReceivedPageFile(index);
        ulong found = StoreSnapshot.ReadIndex(disk, received);
        if (found < index)
            CorruptDataException.Throw(DamagedPart.Database, received, Mismatch(found, index));
        disk.Rename(received, files.PageFile);
        disk.SyncDirectory(files.Snapshots);
    }

    /// <summary>Replaces the store's contents with the received database file, keeping the store's objects. Call on the
    /// apply thread.</summary>
    public void Install(Snapshot snapshot, StoreParts store)
    {
        CheckedStore? loaded;
        lock (_naming)
        {
            PutInPlace(snapshot.Id.Index);
            _checked.Remove(snapshot, out loaded);
        }

        store.Restore(disk, files.PageFile, loaded, OnProgress, stored => MembershipRecovery.Of(snapshot, stored));
    }

    /// <summary>Finishes an interrupted snapshot installation and deletes incomplete files. Call at startup, before the
    /// files are opened.</summary>
    /// <exception cref="PageFileLockedException">Another process is using the files.</exception>
    public void Recover(LogSummary log)
    {
        if (!disk.DirectoryExists(files.Snapshots))
            return;
        using IFile? pages = LockPages();
        foreach (string name in disk.List(files.Snapshots))
        {
            if (name.StartsWith("tmp", StringComparison.Ordinal))
                disk.DeleteFile(Path.Combine(files.Snapshots, name));
        }

        if (!disk.List(files.Snapshots).Any(name => TryParse(name, out _)))
            return;

        ulong applied = pages is null ? 0 : StoreSnapshot.ReadIndex(disk, files.PageFile);
        ulong newest = log.Snapshots.Select(snapshot => snapshot.Index).DefaultIfEmpty().Max();
        if (newest > applied && disk.FileExists(files.ReceivedPageFile(newest)))
            PutInPlace(newest);

        // Any other received file is obsolete, or was never recorded in the WAL and will be sent again. Delete it,
        // because it may be as large as the database.
        Purge(ulong.MaxValue, keep: 0);
    }

    private IFile? LockPages()
    {
        if (!disk.FileExists(files.PageFile))
            return null;
        IFile pages = disk.Open(files.PageFile, FileAccessMode.ReadWrite);
        if (pages.TryLock())
            return pages;
        pages.Dispose();
        throw new PageFileLockedException(files.PageFile);
    }

    private static string Mismatch(ulong found, ulong index) =>
        $"the database file received from the leader contains entries up to {found}, but its snapshot is at index "
        + $"{index}. Remove this member and add it again with an empty data directory";

    private static bool TryParse(string name, out ulong index)
    {
        index = 0;
        return name.Length == IndexDigits + ReceivedSuffix.Length
            && name.EndsWith(ReceivedSuffix, StringComparison.Ordinal)
            && ulong.TryParse(
                name.AsSpan(0, IndexDigits),
                NumberStyles.AllowHexSpecifier,
                CultureInfo.InvariantCulture,
                out index);
    }

    private void Save(
        in LogSnapshot snapshot, ReadOnlyMemory<byte> members, ICheckpointObserver? observer = null) =>
        SnapDirectory.Save(
            disk,
            files.Snapshots,
            new SnapFile(snapshot.Index, snapshot.Term, snapshot.ConfState!, members),
            observer);
}
