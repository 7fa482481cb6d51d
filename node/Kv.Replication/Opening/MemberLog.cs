using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Checks at startup that the WAL and the database file are consistent, and prepares both. Writes reach the
/// WAL first, so the database may be behind and catches up by replay. If it is ahead, part of the WAL has been lost and
/// the member needs a repair.</summary>
public static class MemberLog
{
    /// <summary>Creates the WAL of a new member, with committed entries that add the initial members. A member that
    /// joins an existing cluster starts with no entries and gets them from the leader.</summary>
    public static LogSummary Create(
        IDisk disk, MemberFiles files, LogMetadata metadata, IReadOnlyList<ConfChange> members, LogOptions options)
    {
        const ulong FirstTerm = 1;
        if (LogReader.Exists(disk, files.Log))
            LogCreation.Discard(disk, files.Log); // left by an interrupted first start
        disk.CreateDirectory(files.Snapshots);
        using var writer = LogWriter.Create(disk, files.Log, metadata, options);
        ulong index = 0;
        foreach (ConfChange member in members)
            writer.AppendEntry((int)EntryType.ConfChange, FirstTerm, ++index, ConfChangeCodec.Encode(member));
        if (index > 0)
            writer.AppendState(new LogState(FirstTerm, Vote: 0, Commit: index));
        writer.Sync();
        writer.Close();
        SyncParentDirectories(disk, files.Log);
        SyncParentDirectories(disk, files.Snapshots);
        return LogReader.Summarize(disk, files.Log);
    }

    /// <summary>Summarizes an existing member's WAL, or returns null for a new member. A WAL with no entry, term or
    /// vote is from an interrupted first start and also counts as new. Call this before opening the database file,
    /// because opening creates it.</summary>
    /// <exception cref="CorruptDataException">The WAL is corrupt, only one of the WAL and the database file exists, or
    /// the database file is marked as damaged.</exception>
    public static LogSummary? Find(IDisk disk, MemberFiles files)
    {
        new MemberMarks(disk, files).RequireUndamaged();
        LogSummary? log = LogReader.Exists(disk, files.Log) ? LogReader.Summarize(disk, files.Log) : null;
        bool isEmpty = log is not { LastIndex: > 0 };
        if (isEmpty && disk.FileExists(files.PageFile) && StoreSnapshot.ReadIndex(disk, files.PageFile) > 0)
        {
            CorruptDataException.Throw(
                DamagedPart.Log,
                files.Log,
                $"the WAL is missing or empty, but the database file {files.PageFile} exists. The latest acknowledged "
                + "writes may be only in the WAL",
                "Put the WAL back, or point --wal-dir at it. If it is lost, run "
                + "'kv-node data rejoin', and the member recovers from its peers. " + IfLost(files));
        }

        if (log is null)
            return null;

        // Do this even if the WAL is empty: failed transfers of the first snapshot may have left files behind.
        new SnapshotFiles(disk, files).Recover(log);
        RequireDatabase(disk, log, files);

        // A member that has just joined may have voted before it received any entry.
        return !isEmpty || log.State.Term > 0 ? log : null;
    }

    /// <summary>Opens the WAL at the position that matches <paramref name="backend"/>, the database file as found on
    /// disk.</summary>
    /// <exception cref="CorruptDataException">The WAL and the database file are inconsistent.</exception>
    public static OpenedLog Open(
        IDisk disk, MemberFiles files, LogSummary summary, Backend backend, LogOptions options)
    {
        ulong applied = backend.ConsistentIndex;
        LogSnapshot from = StartingPoint(summary, applied, files);
        LogContents contents;
        LogWriter writer;
        try
        {
            contents = LogWriter.Open(disk, files.Log, from, options, out writer);
        }
        catch (CorruptDataException damage) when (summary.Snapshots.Any(snapshot => snapshot.Index > from.Index))
        {
            // The records have passed their checksums, so it is the database that has lost commits.
            throw new CorruptDataException(
                DamagedPart.Database,
                files.PageFile,
                $"the database file contains entries only up to {applied}, and {damage.Cause}",
                damage.Advice);
        }

        try
        {
            return Continue(disk, files, writer, contents, backend);
        }
        catch
        {
            writer.Dispose();
            throw;
        }
    }

    private static OpenedLog Continue(
        IDisk disk, MemberFiles files, LogWriter writer, LogContents contents, Backend backend)
    {
        ulong applied = backend.ConsistentIndex;
        if (applied > contents.LastIndex)
            throw LostEntries(files, contents.LastIndex, applied);
        LogFence.Remove(disk, files.Log); // a person may have deleted its mark

        Entry[] entries =
        [
            .. contents.Entries.Select(entry =>
                new Entry(new EntryId(entry.Term, entry.Index), (EntryType)entry.Type, entry.Data)),
        ];
        RecoveredMembership membership =
            MembershipRecovery.Run(disk, files, contents, entries, backend, applied);
        return new OpenedLog(
            writer,
            contents,
            Restore(contents, entries, membership.Conf, applied),
            membership.Keys,
            Repair(backend, membership));
    }

    /// <summary>Whether the WAL reaches the database's last entry. Changes nothing.</summary>
    /// <exception cref="CorruptDataException">The WAL is damaged, or begins too late.</exception>
    public static bool Continues(IDisk disk, MemberFiles files, ulong applied, LogOptions options)
    {
        LogSnapshot from = StartingPoint(LogReader.Summarize(disk, files.Log), applied, files);
        return applied <= LogReader.Read(disk, files.Log, from, options).LastIndex;
    }

    internal static bool HasDatabase(IDisk disk, MemberFiles files)
    {
        if (!disk.FileExists(files.PageFile))
            return false;
        using IFile file = disk.Open(files.PageFile, FileAccessMode.Read);
        return file.Length > 0;
    }

    internal static CorruptDataException LostEntries(MemberFiles files, ulong last, ulong applied) => new(
        DamagedPart.Log,
        files.Log,
        $"the WAL ends at index {last}, but the database file {files.PageFile} contains entries up to {applied}: "
        + $"entries {last + 1} to {applied} of the WAL are missing",
        "Put the missing segments back. " + IfLost(files));

    // etcd and earlier releases put a blank database in place of an empty file, even if they then fail to start.
    private static bool IsBlank(IDisk disk, MemberFiles files)
    {
        if (!HasDatabase(disk, files))
            return true;
        using var pages = PageFile.Open(disk, files.PageFile, new PageFileOptions { ReadOnly = true });
        using ReadTransaction read = pages.BeginRead();
        return !HasRows(read, "members"u8) && !HasRows(read, "key"u8)
            && StoreSnapshot.ReadIndex(disk, files.PageFile) == 0;

        static bool HasRows(ReadTransaction read, ReadOnlySpan<byte> name) =>
            read.TryOpenBucket(name, out Bucket bucket) && bucket.OpenCursor().SeekFirst();
    }

    // A restore beside a running cluster would make a second one.
    private static string IfLost(MemberFiles files) =>
        "If that is not possible, replace the member with a new one. Only if it has no peers, create a new data "
        + $"directory with 'kv-node snapshot restore --skip-hash-check {files.PageFile}'";

    // A database can be rebuilt only from a WAL without snapshots. Even if entry 1 is still there, the WAL of a
    // restored cluster lacks the restored data.
    private static void RequireDatabase(IDisk disk, LogSummary summary, MemberFiles files)
    {
        if (summary.Snapshots.Any(snapshot => snapshot.Index > 0) && IsBlank(disk, files))
        {
            CorruptDataException.Throw(
                DamagedPart.Database,
                files.PageFile,
                $"the database file is missing or empty, but the WAL {files.Log} refers to snapshots stored in it",
                "Put the file back, or restore a snapshot into a new data directory with 'kv-node snapshot restore'");
        }
    }

    // A file is durable only if the entries of all its parent directories are.
    private static void SyncParentDirectories(IDisk disk, string path)
    {
        string full = Path.TrimEndingDirectorySeparator(path);
        while (Path.GetDirectoryName(full) is { } parent)
        {
            disk.SyncAncestor(parent.Length == 0 ? "." : parent);
            full = parent;
        }
    }

    // Returns the newest snapshot at or before the applied index. If the database lost its last commit, replay starts
    // from an older snapshot, provided that the WAL reaches back that far.
    internal static LogSnapshot StartingPoint(LogSummary summary, ulong applied, MemberFiles files)
    {
        LogSnapshot from = default;
        ulong newest = 0;
        foreach (LogSnapshot snapshot in summary.Snapshots)
        {
            newest = Math.Max(newest, snapshot.Index);
            if (snapshot.Index <= applied && snapshot.Index >= from.Index)
                from = snapshot;
        }

        bool beginsTooLate = summary.FirstIndex > from.Index + 1;
        if (beginsTooLate && newest <= applied)
        {
            CorruptDataException.Throw(
                DamagedPart.Log,
                files.Log,
                $"the WAL must be read from entry {from.Index}, but begins at entry {summary.FirstIndex}: earlier "
                + "segments are missing",
                "Put the missing segments back. " + IfLost(files));
        }

        if (beginsTooLate)
        {
            CorruptDataException.Throw(
                DamagedPart.Database,
                files.PageFile,
                $"the database file contains entries up to {applied}, but the WAL {files.Log} begins at "
                + $"{summary.FirstIndex}, after the snapshot at {newest}: the entries in between are missing",
                "Remove this member and add it again with an empty data directory, or restore a snapshot with 'kv-node "
                + "snapshot restore'");
        }

        return from;
    }

    // The repairs are atomic, because the backend does not commit before the member applies its first entry.
    private static IReadOnlyList<string> Repair(Backend backend, RecoveredMembership membership)
    {
        IReadOnlyList<string> repairs = new MembershipStore(backend).Repair(membership.Members);
        using var store = StoreSnapshot.Begin(backend);
        ConfState? stored = ConfStates.Stored(store);
        if ((stored ?? ConfState.Empty).Equals(membership.Conf))
            return repairs;
        if (membership.Conf.Voters.Count == 0)
            backend.Delete(StoreBucket.Meta, ConfStates.Key);
        else
            backend.Put(StoreBucket.Meta, ConfStates.Key, ConfStates.ToJson(membership.Conf));
        return stored is null ? repairs : [.. repairs, "the stored ConfState named other voters or learners"];
    }

    private static RestoredState Restore(LogContents contents, Entry[] entries, ConfState conf, ulong applied)
    {
        LogState state = contents.State;
        return new RestoredState
        {
            // The commit index is written without fsync and may be stale. Every applied entry is known to be committed.
            HardState = new HardState(state.Term, new NodeId(state.Vote), Math.Max(state.Commit, applied)),
            Conf = conf,
            Compacted = new EntryId(contents.From.Term, contents.From.Index),
            Entries = entries,
            Applied = applied,
        };
    }
}
