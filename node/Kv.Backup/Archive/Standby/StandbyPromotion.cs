using Kv.Files;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Turns a standby's database into the member of a new cluster, without the archive. Until the position says
/// <see cref="StandbyRecord.IsPromoted"/>, the standby can go on following. From then on the database is changed in
/// place, and an interrupted promotion must be repeated.</summary>
/// <param name="standby">The caller holds its lock.</param>
public sealed class StandbyPromotion(IDisk disk, StandbyDirectory standby, Func<string, long> freeBytesAt)
{
    private const int OtherFileSystem = 18; // EXDEV

    /// <param name="seal">The seal that the standby must match; null for a forced promotion.</param>
    public StandbyStatus Run(RestoreOptions options, string? seal)
    {
        StandbyRecord record = standby.RequireRecord();
        if (seal is not null && record.Status.Seal != seal)
        {
            throw new CommandFailedException(
                $"the standby does not match the seal {seal}; let it follow until it reports that seal");
        }

        string database = standby.PathOf(record.File);
        TakeBack(record, database);

        // The same flags must not give the ID of an earlier cluster, which the archive may mark as replaced.
        options = options with { Token = $"{options.Token}/{record.Timeline.ClusterId}" };
        using var stage = new MemberStage(disk, options, standby.Data.PromotionStage);
        try
        {
            stage.Begin(standby.Root);
            if (!record.IsPromoted)
                stage.RequireSpace(freeBytesAt, CanRenameInto(stage) ? 0 : record.Status.DbSize);
        }
        catch
        {
            stage.Abandon();
            throw;
        }

        standby.Save(record with { IsPromoted = true });
        if (!TryMove(database, stage.PageFile))
            SnapshotCopy.Extract(disk, database, stage.PageFile, skipsHashCheck: true);
        new MemberWriter(disk, options, stage, TextWriter.Null)
            .Write(new ReplayedFile(SkippedRevisions: 0, record.Source?.Size ?? default));
        stage.Commit(new RestoreOrigin($"the standby of the cluster {record.Timeline.ClusterId}"));
        return record.Status with { State = StandbyState.Promoted };
    }

    // The stage of an interrupted attempt is about to be deleted, and may hold the only database.
    private void TakeBack(StandbyRecord record, string database)
    {
        string found = standby.FindDatabase(record) ?? throw new CommandFailedException(record.IsPromoted
            ? $"an earlier promotion has used up the standby in {standby.Root}; run 'archive follow' again"
            : $"{database} is missing; delete {standby.Root}, and run 'archive follow' again");
        if (found != database)
            disk.Rename(found, database);
        disk.SyncDirectory(standby.Root);
        if (disk.DirectoryExists(standby.Data.Files.Partial))
            disk.DeleteDirectory(standby.Data.Files.Partial);
    }

    // A standby beside a mount point is on another file system. Device numbers do not show that for a bind mount.
    private bool CanRenameInto(MemberStage stage)
    {
        (string from, string to) = (standby.PathOf("probe"), Path.Combine(stage.Snapshots, "probe"));
        disk.Open(from, FileAccessMode.Create).Dispose();
        bool isMoved = TryMove(from, to);
        disk.DeleteFile(isMoved ? to : from);
        return isMoved;
    }

    private bool TryMove(string from, string to)
    {
        try
        {
            disk.Rename(from, to);
        }
        catch (IOException fault) when (fault.HResult == OtherFileSystem)
        {
            return false;
        }

        disk.SyncDirectory(UserFile.DirectoryOf(to));
        disk.SyncDirectory(UserFile.DirectoryOf(from));
        return true;
    }
}
