namespace Kv.Backup;

/// <summary>A standby cannot go on, for a reason that has a name.</summary>
internal sealed class StandbyException(StandbyState state, string message) : IOException(message)
{
    public StandbyState State => state;
}

/// <summary>Answers a standby's questions that need a listing of the archive.</summary>
internal sealed class StandbySurvey(ArchiveFolder folder, ArchiveContents contents)
{
    private readonly DataHistory _history = new(contents);

    public ArchiveContents Contents => contents;

    /// <summary>Returns the state and the problem that a standby reports for the fate of its source.</summary>
    public static (StandbyState State, string Problem) Describe(SourceFate fate, TimelineRecord held)
    {
        string source = $"the source {held.ClusterId}";
        string present = $"the cluster {fate.ClusterId} in timeline {fate.Timeline}";
        string wayOn = $"to replace the standby's data with that of timeline {fate.Timeline}, name that timeline";
        return fate.Kind switch
        {
            FateKind.Restored =>
                (StandbyState.SourceRestored, $"{source} was restored, and goes on as {present}; {wayOn}"),
            FateKind.Rebuilt =>
                (StandbyState.SourceRestored, $"{source} was rebuilt, and goes on as {present}; {wayOn}"),
            FateKind.Replaced => (
                StandbyState.OtherCluster,
                $"{source} was replaced by {(fate.ClusterId is { } id ? $"the cluster {id}" : "a promoted standby")}; "
                + "follow that cluster's archive instead, because promoting this standby would make a second writer"),
            FateKind.StartedEmpty =>
                (StandbyState.OtherCluster, $"{source} has stopped, and {present} has begun without its data"),
            _ => (StandbyState.OtherCluster, $"{source} has stopped, and {present} now writes to its archive"),
        };
    }

    /// <summary>Chooses the timeline to begin with. It fails instead of guessing between clusters.</summary>
    /// <param name="held">The timeline whose data the standby has, if any.</param>
    public async Task<Timeline> ChooseAsync(int? named, TimelineRecord? held, CancellationToken cancellationToken)
    {
        if (named is not null)
        {
            Timeline chosen = contents.Restorable.FirstOrDefault(each => each.Number == named)
                ?? throw new StandbyException(StandbyState.NoArchive, $"{folder.Url} has no timeline {named}");
            bool mayReplace = held is null || Continues(chosen, held) || IsRestoredLifeOf(held, chosen.Record!);
            return mayReplace ? chosen : throw OtherThan(held!);
        }

        if (contents.NewestLoss is { } loss)
            throw loss;
        List<Timeline> ends = [];
        foreach (Timeline end in contents.Restorable.Where(each => LineOf(each.Record!)[^1] == each))
        {
            StoredObject? mark =
                await folder.Store.FindAsync(folder.ReplacedKey(end.Record!.ClusterId), cancellationToken);
            if (mark is null && !_history.IsSuperseded(end))
                ends.Add(end);
        }

        // A cluster that was reinstalled and restored continues the earlier one, although they are not related.
        bool IsContinued(Timeline end) => ends.Exists(
            later => _history.LaterLivesOf(end.Record!).Contains(later.Record) && Continues(later, end.Record!));
        ends = [.. ends.Where(end => !IsContinued(end))];
        return ends switch
        {
            [var only] => only,
            [] => throw NoArchive(),
            _ => throw new StandbyException(
                StandbyState.OtherCluster,
                $"{folder.Url} holds the archives of several clusters, so name a timeline: " + string.Join(
                    ", ", ends.TakeLast(8).Select(each => $"{each.Number} is of {each.Record!.ClusterId}"))),
        };
    }

    /// <summary>Explains why the next segment was missing or damaged, even after the listing.</summary>
    /// <param name="fate">What has become of the source, which the standby reports by itself.</param>
    /// <returns>The standby's timeline if its newest base lies beyond the loss; null if the log just ends.</returns>
    public Timeline? Explain(StandbyRecord held, ArchiveDamagedException? damage, SourceFate? fate)
    {
        Timeline? own = contents.All.FirstOrDefault(each => each.Id == held.Timeline.Id);
        if (own is { Record: not null, Bases: [.., var newest] } && newest.Segment > held.Segment + 1)
            return own;
        if (fate is not null)
            return null;
        if (LineOf(held.Timeline) is [.., { Record: { } later }] && later.Number > held.Timeline.Number)
        {
            throw new StandbyException(
                later.Cause is TimelineCause.Gap or TimelineCause.Damage
                    ? StandbyState.Gap
                    : StandbyState.SourceRestored,
                $"timeline {held.Timeline.Number} has ended ({later.Cause}); to replace the standby's data with that "
                + $"of timeline {later.Number}, name that timeline");
        }

        if (damage is not null || own?.Segments.Last > held.Segment)
            throw damage ?? folder.Damage(folder.SegmentKey(held.Timeline.Id, held.Segment + 1), "is missing");
        return own is not null ? null : throw (contents.All.Any() ? OtherThan(held.Timeline) : NoArchive());
    }

    /// <summary>Whether a timeline goes on with the data of an earlier one. The earlier cluster must have a timeline in
    /// this archive, because a standby that holds the only copy of some data must not replace that data.</summary>
    private bool Continues(Timeline timeline, TimelineRecord earlier)
    {
        IReadOnlyList<Timeline> line = LineOf(earlier);
        Lineage lineage = _history.LineageOf(timeline.Record!);
        return line.Contains(timeline) || line.Any(each => lineage.Continues(each.Record!.ClusterId));
    }

    /// <summary>Whether a timeline's cluster has taken the source's place with restored data. That data may be older
    /// than the source, and the standby's status has then advised to name this timeline.</summary>
    private bool IsRestoredLifeOf(TimelineRecord held, TimelineRecord later) =>
        later.Continues?.Kind is LinkKind.Restore or LinkKind.Rebuild && _history.LaterLivesOf(held).Contains(later);

    private IReadOnlyList<Timeline> LineOf(TimelineRecord record) => _history.RelatedTo(record.ClusterId, record.Owner);

    private StandbyException NoArchive() =>
        new(StandbyState.NoArchive, $"{folder.Url} holds no archive, or only that of a replaced cluster");

    private StandbyException OtherThan(TimelineRecord held) => new(
        StandbyState.OtherCluster,
        $"the standby has data of the cluster {held.ClusterId}, but the timeline in {folder.Url} is another's");
}
