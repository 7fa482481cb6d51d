namespace Kv.Backup;

/// <summary>What a cluster that began empty would find in an archive's folder. It is the result of
/// <c>archive inspect</c>, which the operator runs before it starts the first member.</summary>
public sealed record FolderPast
{
    /// <summary>The timeline with the newest write; null if no cluster was archived in the folder.</summary>
    public TimelineStatus? EarlierLife { get; init; }

    /// <summary>The last moment of the newest timeline. That timeline is later than <see cref="EarlierLife"/> if its
    /// cluster began empty too, and never had a key.</summary>
    public DateTime? Until { get; init; }

    /// <summary>Whether the data of <see cref="EarlierLife"/> has come from a backup; null without such a life.
    /// </summary>
    public bool? WasRestored { get; init; }

    /// <summary>Whether a mark says that a standby has taken over from the cluster that was archived last.</summary>
    public bool Replaced { get; init; }

    /// <inheritdoc cref="ArchiveStatus.ReplacedBy"/>
    public string? ReplacedBy { get; init; }

    /// <param name="present">The same folder without the deleted files that a bucket keeps. A person deletes a mark
    /// on purpose.</param>
    /// <param name="options">The recipients and formats of the new cluster's archiver.</param>
    /// <exception cref="IOException">The folder cannot be read, or has lost its newest timeline.</exception>
    public static async Task<FolderPast> ReadAsync(
        ArchiveFolder folder, ArchiveFolder present, ArchiverOptions options, CancellationToken token)
    {
        ArchiveContents contents = await ArchiveContents.ReadAsync(folder, token);
        if (contents.NewestLoss is { } loss)
            throw loss;
        if (contents.Restorable is not [.., var newest])
            return new FolderPast();

        TimelineWindow last = await TimelineWindow.ReadAsync(folder, newest, token);
        var history = new DataHistory(contents);
        int? lacked = last.HasWrites ? null : history.EmptyStartOf(newest.Record!)?.Timeline;
        TimelineWindow offered = contents.Restorable.FirstOrDefault(each => each.Number == lacked) is { } earlier
            ? await TimelineWindow.ReadAsync(folder, earlier, token)
            : last;

        ArchiverOptions ofNewest = options with { ClusterId = newest.Record!.ClusterId, Owner = newest.Record.Owner };
        var marks = new MarkWatcher(present, ofNewest) { IsFoundedEmpty = true };
        await marks.StepAsync(progress: null, token);
        return new FolderPast
        {
            EarlierLife = TimelineStatus.Of(offered.Timeline.Record!, offered.Timeline.Bases[0], offered.End),
            Until = ArchiveTime.ToTime(last.Until.Time),
            WasRestored = history.LineageOf(offered.Timeline.Record!).RestoredFrom.Count > 1,
            Replaced = marks.IsReplaced == true,
            ReplacedBy = marks.ReplacedBy,
        };
    }
}
