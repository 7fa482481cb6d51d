using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Primitives;
using Kv.Replication;
using Kv.Store;

namespace Kv.Tools.DataFiles;

/// <summary>Gives a database file the checksum of the rows that it has now. Only a meta page is written. A file whose
/// tree is damaged is refused. A WAL that is damaged or lacks entries is replaced by what is left of it.</summary>
internal static class DamageAcceptance
{
    /// <param name="path">A data directory or a file.</param>
    /// <returns>A message for the user that says what was done.</returns>
    public static string Run(IDisk disk, string path, string walDirectory, LogMetadata? identity)
    {
        MemberFiles? files = disk.DirectoryExists(path) ? new MemberFiles(path, walDirectory) : null;
        string file = files?.PageFile ?? path;
        UserFile.RequireDatabase(disk, "open", file);
        MemberMarks? marks = files is null ? null : new MemberMarks(disk, files);
        using LogRebuild? log = files is null ? null : new LogRebuild(disk, files, new LogOptions());
        List<string> done = [];
        DatabaseDamage? mark = marks?.ReadDamage();
        if (mark is { Kind: not DamageKind.Log } || !IsSound(disk, file))
        {
            AcceptRows(disk, file);
            done.Add($"accepted the rows of {file}; some may be wrong"
                + (files is null ? ". To restore it, add --skip-hash-check" : ""));
        }

        // A WAL in another directory is left alone, unless the database has no damage that would explain the command.
        bool isForLog = done.Count == 0 || identity is not null || mark is { Kind: DamageKind.Log };
        if (files is not null && (isForLog || LogReader.Exists(disk, files.Log)) && !IsLogSound(disk, files))
            done.Add(AcceptLog(disk, log!, files, identity));
        else if (mark is { Kind: DamageKind.Log })
            done.Add($"accepted {files!.Log} as it is; later writes may be lost");
        marks?.ClearDamage();
        return done.Count > 0 ? string.Join('\n', done) : $"{file} has no known damage: nothing to accept";
    }

    /// <summary>Lets a member without a usable database take that of any peer, without a quorum.</summary>
    public static string TrustLog(IDisk disk, MemberFiles files)
    {
        var marks = new MemberMarks(disk, files);
        DatabaseDamage damage = marks.ReadDamage() ?? new("'data accept --log-only' asks for a peer's database");
        using DatabaseRepair repair = DatabaseRepair.Begin(disk, files, damage, new LogOptions())
            ?? throw new CommandFailedException($"{files.Log} has no WAL; check the path and --wal-dir");
        var evidence = new RepairStep.FindLostEntries();
        repair.Run(evidence);
        if (evidence.Result == LogEvidence.Lost)
            throw new CommandFailedException($"cannot trust {files.Log}: it is damaged, or lacks entries");
        if (evidence.Result == LogEvidence.Whole)
            return $"the database shows that {files.Log} is whole: nothing to accept";
        marks.MarkDamage(DatabaseDamage.WithTrustedLog(damage.Finding));
        return $"accepted {files.Log}; at its next start, the member fetches the database of any peer";
    }

    private static string AcceptLog(IDisk disk, LogRebuild log, MemberFiles files, LogMetadata? identity)
    {
        // A running member may have lost its WAL, and with it that lock.
        using IFile pages = disk.Open(files.PageFile, FileAccessMode.Read);
        if (!pages.TryLock())
            throw new PageFileLockedException(files.PageFile);
        return log.TryKeepRemains(identity)
            ? $"replaced {files.Log}, and kept {log.Remains.Entries.Count} entries that the database lacked"
                + (log.Remains.IsWhole ? "" : "; later writes may be lost")
            : throw new CommandFailedException(
                $"{files.Log} is missing, or names no member that the database lists. Check --wal-dir. If the WAL is "
                + "lost, give --ids CLUSTER/MEMBER, as the member has logged them in \"starting local member\"");
    }

    private static bool IsLogSound(IDisk disk, MemberFiles files)
    {
        try
        {
            return LogReader.Exists(disk, files.Log)
                && MemberLog.Continues(disk, files, StoreSnapshot.ReadIndex(disk, files.PageFile), new LogOptions());
        }
        catch (CorruptDataException damage) when (damage.Part is DamagedPart.Log or DamagedPart.Segment)
        {
            return false;
        }
    }

    private static void AcceptRows(IDisk disk, string file)
    {
        try
        {
            using var pages = PageFile.Open(disk, file, new PageFileOptions { AcceptsRows = true });
            using WriteTransaction write = pages.BeginWrite();
            write.Commit();
        }
        catch (CorruptDataException damage)
        {
            throw new CommandFailedException(
                $"cannot accept a file whose structure is damaged: {damage.Message}. Use another member's data, the "
                + "archive or a snapshot");
        }
    }

    private static bool IsSound(IDisk disk, string file)
    {
        try
        {
            using var pages = PageFile.Open(disk, file, new PageFileOptions { ReadOnly = true });
            return pages.Verify().IsClean;
        }
        catch (CorruptDataException)
        {
            return false;
        }
    }
}
