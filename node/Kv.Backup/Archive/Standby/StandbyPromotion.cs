using System.Text.Json.Nodes;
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
    private const int AuthoritiesLengthMax = 1024;

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Returns what the promotion of a data directory has reported; null if its standby is gone.</summary>
    public static string? FindResult(IDisk disk, string dataDirectory)
    {
        try
        {
            using var standby = new StandbyDirectory(disk, dataDirectory);
            if (standby.Read() is not { IsPromoted: true } record)
                return null;

            // 10.4.0 did not record its result.
            return RestoreOrigin.FindResult(disk, dataDirectory) ?? ResultOf(record).ToJsonString();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return null; // A member's start must not depend on the standby's files.
        }
    }

    /// <param name="seal">The seal that the standby must match; null for a forced promotion.</param>
    /// <returns>The standby's last status and the facts of the new cluster, as a line of JSON.</returns>
    public string Run(RestoreOptions options, string? seal)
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
        var writer = new MemberWriter(disk, options, stage, TextWriter.Null);
        writer.Write(new ReplayedFile(record.Source?.Size ?? default));

        JsonNode facts = ResultOf(record);
        facts["newClusterId"] = $"{writer.ClusterId:x}";
        if (options.StartsSealed)
            facts["newSeal"] = Seals.OfPromotion(writer.ClusterId);
        facts["leaseWaitSeconds"] = options.LeaseWaitSeconds;
        string result = facts.ToJsonString();
        var origin = new RestoreOrigin($"the standby of the cluster {record.Timeline.ClusterId}", Result: result);
        DataLink link = LinkOf(record) with { FirstRevision = writer.FirstRevision };
        stage.Commit(origin with { Link = link }, writer.ClusterId);
        return result;
    }

    private DataLink LinkOf(StandbyRecord record)
    {
        DataLink? earlier = record.Timeline.Continues;
        return new DataLink(LinkKind.Promotion, record.Timeline.ClusterId)
        {
            Url = record.Archive,
            Timeline = record.Timeline.Number,
            Revision = record.Status.Revision,
            Time = ArchiveTime.Now(Clock),
            TakenOver = DataLink.Join([.. earlier?.GetRestoredIds() ?? [], .. earlier?.GetTakenOverIds() ?? []]),
        };
    }

    // The result must fit in a container's termination message, which has 4 KiB.
    private static JsonNode ResultOf(StandbyRecord record) => JsonNode.Parse(SnapshotJson.Of(record.Status with
    {
        State = StandbyState.Promoted,
        Rights = null,
        Authorities = record.Status.Authorities is { Length: <= AuthoritiesLengthMax } few ? few : null,
    }))!;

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
