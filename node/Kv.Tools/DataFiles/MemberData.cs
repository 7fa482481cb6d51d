using Kv.Backup;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Files.Snap;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;

namespace Kv.Tools.DataFiles;

/// <summary>The contents of a stopped member's directory, read without changing it. The files may be as a crash left
/// them: a torn write is ignored, and a received snapshot counts although it is not installed yet.</summary>
/// <param name="Entries">The entries after the snapshot from which the member would start, committed or not.</param>
/// <param name="Last">The last entry in the WAL or the database file, whichever is later.</param>
/// <param name="Members">The membership after the last entry.</param>
internal sealed record MemberData(
    LogSummary Log, IReadOnlyList<LogEntry> Entries, EntryId Last, MemberList Members, V2Keys V2Keys)
{
    /// <summary>The snapshot that precedes <see cref="Entries"/>.</summary>
    public required LogSnapshot From { get; init; }

    /// <summary>The revision in the database file. Entries that it lacks may lead to a higher one.</summary>
    public required long Revision { get; init; }

    /// <summary>Returns null if the directory holds no entry.</summary>
    /// <exception cref="CorruptDataException">The files are damaged, or entries are missing.</exception>
    public static MemberData? Read(IDisk disk, MemberFiles files)
    {
        new MemberMarks(disk, files).RequireUndamaged();
        LogSummary? log = LogReader.Exists(disk, files.Log) ? LogReader.Summarize(disk, files.Log) : null;
        StoredState stored = ReadDatabase(disk, files, log);
        if (log is null or { LastIndex: 0 } && stored.Applied.Index == 0)
            return null;
        if (log is null)
        {
            throw new CorruptDataException(
                DamagedPart.Log, files.Log, $"the WAL is missing, but {files.PageFile} exists");
        }

        LogSnapshot from = log.Snapshots.Where(snapshot => snapshot.Index <= stored.Applied.Index)
            .DefaultIfEmpty().MaxBy(snapshot => snapshot.Index);
        if (log.FirstIndex > from.Index + 1)
        {
            throw new CorruptDataException(
                DamagedPart.Database,
                files.PageFile,
                $"the database file contains entries up to {stored.Applied.Index}, but the WAL {files.Log} begins at "
                + $"{log.FirstIndex}: the entries in between are missing");
        }

        LogContents contents = LogReader.Read(disk, files.Log, from, new LogOptions());
        var last = new EntryId(contents.Entries.Count > 0 ? contents.Entries[^1].Term : from.Term, contents.LastIndex);
        MembershipReplay replay = ReplayMembership(disk, files, contents, stored);
        var data = new MemberData(log, contents.Entries, last, replay.Members, replay.Keys)
        {
            From = from,
            Revision = stored.Revision,
        };
        if (stored.Applied.Index <= last.Index)
            return data;

        // etcd 3.4 stores no term in the database file.
        last = new EntryId(Math.Max(stored.Applied.Term, last.Term), stored.Applied.Index);
        return data with { Last = last, Members = stored.Members };
    }

    public static bool HasContent(IDisk disk, string path)
    {
        if (!disk.FileExists(path))
            return false;
        using IFile file = disk.Open(path, FileAccessMode.Read);
        return file.Length > 0;
    }

    private static StoredState ReadDatabase(IDisk disk, MemberFiles files, LogSummary? log)
    {
        ulong applied = HasContent(disk, files.PageFile) ? StoreSnapshot.ReadIndex(disk, files.PageFile) : 0;
        ulong newest = log?.Snapshots.Select(snapshot => snapshot.Index).DefaultIfEmpty().Max() ?? 0;
        bool isReceived = newest > applied && disk.FileExists(files.ReceivedPageFile(newest));
        string path = isReceived ? files.ReceivedPageFile(newest) : files.PageFile;
        if (!HasContent(disk, path))
        {
            return newest == 0
                ? new StoredState(default, MemberList.Empty, Revision: 1)
                : throw new CorruptDataException(DamagedPart.Database, path, "the database file is missing or empty");
        }

        long revision;
        using (var pages = PageFile.Open(disk, path, new PageFileOptions { ReadOnly = true }))
        {
            if (pages.Verify() is { IsClean: false } report)
            {
                CorruptDataException.Throw(
                    DamagedPart.Database, $"{path}, page {report.Faults[0].Page}", report.Faults[0].Finding);
            }

            revision = RestoredRevision.Read(pages);
        }

        return StoreSnapshot.Read(
            disk, path, store => new StoredState(new EntryId(store.Term, store.Index), store.Members, revision));
    }

    // Prefer the .snap file, because etcd may have left a wrong member list in the database; see MembershipRecovery.
    private static MembershipReplay ReplayMembership(
        IDisk disk, MemberFiles files, LogContents contents, StoredState stored)
    {
        (MemberList start, ulong known) = contents.From.Index == 0
            ? (MemberList.Empty, 0)
            : (stored.Members, stored.Applied.Index);
        var keys = new V2Keys();
        string path = SnapDirectory.PathOf(files.Snapshots, contents.From);
        if (contents.From.Index > 0 && disk.FileExists(path) && SnapDirectory.Load(disk, path, out _) is { } file
            && MembershipRecovery.TryRead(file.Document) is { } document)
        {
            var id = new EntryId(file.Term, file.Index);
            start = MembershipRecovery.Of(new Snapshot(id, ConfStates.FromLog(file.Members), file.Document), start);
            (known, keys) = (file.Index, document.Keys);
        }

        var replay = new MembershipReplay(start, keys, stored.Members);
        foreach (LogEntry entry in contents.Entries)
        {
            if (entry.Type == (int)EntryType.Normal)
                replay.Apply(entry.Data.Span, isApplied: entry.Index > known);
            else if (entry.Index > known && ConfChangeCodec.TryDecode(entry.Data, out ConfChange? change))
                replay.Apply((MemberChange)change.Type, change.Node.Value, change.Context.Span);
        }

        return replay;
    }

    private readonly record struct StoredState(EntryId Applied, MemberList Members, long Revision);
}
