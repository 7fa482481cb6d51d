namespace Kv.Backup;

/// <summary>Tells a standby what has become of its source, from one listing of the source's archive.</summary>
internal sealed class FateFinder(ArchiveFolder folder, ArchiveContents contents)
{
    private readonly DataHistory _history = new(contents);

    /// <param name="held">The timeline whose data the standby has.</param>
    /// <returns>Null if no other cluster, and no later state of the same cluster, has taken the timeline's place.
    /// </returns>
    public async Task<SourceFate?> FindAsync(TimelineRecord held, CancellationToken token)
    {
        IReadOnlyList<TimelineRecord> later = _history.LaterLivesOf(held);
        if (await FindMarkAsync(EndsOf(held, later), token) is { } mark)
            return new SourceFate(FateKind.Replaced, mark.ReplacedBy, Timeline: null);

        // After a mere gap in the archive, the source goes on with the same data.
        bool IsAfterGap(TimelineRecord each) =>
            each.ClusterId == held.ClusterId && each.Cause is TimelineCause.Gap or TimelineCause.Damage;
        if (!later.All(IsAfterGap))
            return new SourceFate(KindOf(later[^1], held), later[^1].ClusterId, later[^1].Number);

        TimelineRecord? newest = contents.Restorable is [.., var timeline] ? timeline.Record : null;
        bool isOfAnother = newest is not null && newest.Number > held.Number && !later.Contains(newest);
        return isOfAnother ? new SourceFate(FateKind.Unknown, newest!.ClusterId, newest.Number) : null;
    }

    /// <summary>Returns the clusters whose mark would mean that the source was replaced. Those are all lives of the
    /// source, because another standby may hold any of them when it is promoted.</summary>
    public IEnumerable<string> LivesOf(TimelineRecord held) =>
        EndsOf(held, _history.LaterLivesOf(held)).SelectMany(each => _history.LineageOf(each).Lives).Distinct();

    private static TimelineRecord[] EndsOf(TimelineRecord held, IReadOnlyList<TimelineRecord> later) =>
        later is [.., var last] ? [held, last] : [held];

    private FateKind KindOf(TimelineRecord present, TimelineRecord held)
    {
        bool hasLostData = present.Origin > held.Number && present.Continues is null;
        if (hasLostData || _history.BeganEmptyAfter(present, held))
            return FateKind.StartedEmpty;

        bool wasReinstalled = present.Owner != held.Owner;
        bool isFromSurvivor =
            present.Continues?.Kind == LinkKind.Rebuild || present.Cause == TimelineCause.QuorumRecovery;
        return wasReinstalled || isFromSurvivor ? FateKind.Rebuilt : FateKind.Restored;
    }

    /// <summary>Finds a notice that one of the timelines' clusters, or an earlier life of one, was replaced. A notice
    /// that names the successor is preferred.</summary>
    private async Task<ReplacementMark?> FindMarkAsync(TimelineRecord[] timelines, CancellationToken token)
    {
        List<ReplacementMark> marks = [];
        foreach (TimelineRecord timeline in timelines)
        {
            Lineage lineage = _history.LineageOf(timeline);
            foreach (string id in _history.CertainLivesOf(timeline))
            {
                IReadOnlyList<ReplacementMark> found = await ReplacementMark.ReadAsync(folder, id, token);
                marks.AddRange(found.Where(mark => !mark.NamesOneOf(lineage.Lives.Concat(lineage.TakenOver))));
            }
        }

        return marks.Find(mark => mark.ReplacedBy is not null) ?? marks.FirstOrDefault();
    }
}
