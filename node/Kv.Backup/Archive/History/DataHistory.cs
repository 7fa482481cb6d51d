namespace Kv.Backup;

/// <summary>Answers the questions about the history of an archive's data: which timelines belong together, what came
/// before a timeline, and what has become of a cluster. The archiver, the standby, restores and the writer of a
/// <see cref="ReplacementMark"/> all ask this class, and pass its answers on to the operator and the plugin.</summary>
/// <remarks>Two things tie timelines together. Timelines with the same cluster ID or owner are <i>related</i>, which
/// every release records. Since 10.6.0, a timeline also has a <see cref="DataLink"/>, which reaches across a reinstall
/// and across sites. A timeline without a link has an unknown origin, which is not the same as having none.</remarks>
public sealed class DataHistory(ArchiveContents contents)
{
    /// <summary>The last files of a lost cluster may be stored a little after its successor's first ones. A cluster
    /// that goes on writing for longer than this runs beside the other one, and is not its earlier life.</summary>
    private static readonly TimeSpan OverlapMax = TimeSpan.FromMinutes(10);

    /// <summary>The records of all timelines, oldest first.</summary>
    private readonly TimelineRecord[] _records =
        [.. contents.All.Select(each => each.Record).OfType<TimelineRecord>().OrderBy(each => each.Number)];

    // An archive can have thousands of timelines, so no step from one timeline to another may search them all.
    private readonly ILookup<int, TimelineRecord> _byNumber =
        contents.All.Select(each => each.Record).OfType<TimelineRecord>().ToLookup(each => each.Number);

    private readonly List<int> _numbers =
        [.. contents.All.Where(each => each.Record is not null).Select(each => each.Record!.Number).Distinct().Order()];

    private readonly ILookup<string, Timeline> _byCluster = contents.All.Where(each => each.Record is not null)
        .OrderBy(each => each.Number).ToLookup(each => each.Record!.ClusterId);

    private readonly ILookup<string?, Timeline> _byOwner =
        contents.All.Where(each => each.Record?.Owner is not null).ToLookup(each => each.Record!.Owner);

    /// <summary>The timelines that share the cluster's ID or its owner, directly or through others, oldest first.
    /// </summary>
    public IReadOnlyList<Timeline> RelatedTo(string clusterId, string? owner)
    {
        HashSet<string> seenIds = [clusterId];
        HashSet<string?> seenOwners = [owner];
        List<Timeline> related = [.. _byCluster[clusterId], .. _byOwner[owner]];
        for (int at = 0; at < related.Count; at++)
        {
            TimelineRecord known = related[at].Record!;
            if (seenIds.Add(known.ClusterId))
                related.AddRange(_byCluster[known.ClusterId]);
            if (seenOwners.Add(known.Owner))
                related.AddRange(_byOwner[known.Owner]);
        }

        return [.. related.Distinct().OrderBy(each => each.Number)];
    }

    /// <summary>Whether a standby has replaced the timeline's cluster or a related one, and an unrelated cluster has
    /// been archived here since. That happens when a replaced site becomes a standby, and is promoted.</summary>
    public bool IsSuperseded(Timeline timeline)
    {
        if (!contents.HasMarks || contents.Restorable is not [.., var newest] || newest.Number <= timeline.Number)
            return false;
        IReadOnlyList<Timeline> line = RelatedTo(timeline.Record!.ClusterId, timeline.Record.Owner);
        return !line.Contains(newest) && line.Any(each => contents.ListsMarkOf(each.Record!.ClusterId));
    }

    /// <summary>The owner under which a cluster is archived. An operator that has lost its status may pass the owner
    /// of a superseded cluster again. That must not make the two clusters related.</summary>
    /// <param name="given">The value of --owner.</param>
    public string? OwnerOf(string clusterId, string? given)
    {
        IReadOnlyList<Timeline> own = RelatedTo(clusterId, owner: null);
        return RelatedTo(clusterId, given).Except(own).Any(IsSuperseded)
            ? (own.Count > 0 ? own[^1] : contents.Restorable[^1]).Record!.Owner
            : given;
    }

    /// <summary>Returns the cluster's newest timeline. If the cluster has no timeline yet, its owner tells which one
    /// it is going to continue.</summary>
    /// <returns>Null if the archive knows neither the cluster nor its owner.</returns>
    public TimelineRecord? PresentOf(string clusterId, string? owner)
    {
        if (_byCluster[clusterId].LastOrDefault()?.Record is { } own)
            return own;
        return RelatedTo(clusterId, OwnerOf(clusterId, owner)) is [.., var parent] ? parent.Record : null;
    }

    /// <summary>Returns the clusters that came before a timeline.</summary>
    public Lineage LineageOf(TimelineRecord timeline)
    {
        TimelineRecord[] inSamePlace = [.. Walk(timeline, followsData: false)];
        TimelineRecord[] withSameData = [.. Walk(timeline, followsData: true)];
        string[] reached = [.. inSamePlace.SelectMany(RestoredIdsOf).Distinct()];

        // A promotion begins a new chapter in its place. A later restore of an older cluster's data does not make that
        // cluster an earlier life again, because the notice that it was replaced is out of date.
        IEnumerable<string> outdated = reached.Intersect(ClustersBeforePromotion(inSamePlace));
        IEnumerable<string> recorded = inSamePlace.SelectMany(each => each.Continues?.GetTakenOverIds() ?? []);
        string[] takenOver = [.. outdated.Union(recorded)];
        IEnumerable<string> others = takenOver.Concat(ClustersBeside(timeline, reached));
        IEnumerable<string> lives = reached.Except(others.Where(id => id != timeline.ClusterId));
        return new Lineage([.. lives], [.. withSameData.SelectMany(RestoredIdsOf).Distinct()], takenOver);
    }

    /// <summary>Returns the timelines, oldest first, in which a cluster has gone on after the given timeline: after a
    /// gap, a restore, a rebuild or a reinstall. A cluster that was promoted back from another site is not among
    /// them.</summary>
    public IReadOnlyList<TimelineRecord> LaterLivesOf(TimelineRecord timeline)
    {
        HashSet<string> relatedIds =
            [.. RelatedTo(timeline.ClusterId, timeline.Owner).Select(each => each.Record!.ClusterId)];
        bool IsLaterLife(TimelineRecord later)
        {
            Lineage lineage = LineageOf(later);
            return !lineage.TakenOver.Contains(timeline.ClusterId) && relatedIds.Overlaps(lineage.Lives);
        }

        return [.. _records.Where(each => each.Number > timeline.Number).Where(IsLaterLife)];
    }

    /// <summary>Returns the timelines, oldest first, in which a cluster has gone on under other IDs. Retention may have
    /// deleted the cluster's own timelines, but the links of the later ones still name it.</summary>
    public IReadOnlyList<TimelineRecord> LaterLivesOf(string clusterId) =>
        _byCluster[clusterId].LastOrDefault()?.Record is { } own
            ? LaterLivesOf(own)
            : [.. _records.Where(each => LineageOf(each).Lives.Contains(clusterId))];

    /// <summary>Returns every cluster that has a timeline or was restored into one, the newest first.</summary>
    public IEnumerable<string> GetClusterIds() => _records.Reverse().Select(each => each.ClusterId)
        .Union(_records.Reverse().SelectMany(RestoredIdsOf));

    /// <summary>Returns the link to the earlier cluster whose writes a timeline lacks because its data began empty.
    /// </summary>
    /// <returns>Null if the data did not begin empty after another cluster, or if that is not known.</returns>
    public DataLink? EmptyStartOf(TimelineRecord timeline)
    {
        bool BeganEmpty(TimelineRecord each) =>
            each.Continues is { Kind: LinkKind.Empty } link && !ClustersBeside(each, [link.ClusterId]).Any();
        return Walk(timeline, followsData: true).FirstOrDefault(BeganEmpty)?.Continues;
    }

    /// <summary>Whether a timeline's data began empty at some time after an earlier timeline.</summary>
    public bool BeganEmptyAfter(TimelineRecord timeline, TimelineRecord earlier)
    {
        // The link of an empty start passes over the clusters that never had a write.
        bool IsLaterStart(TimelineRecord each) => each.Continues?.Kind == LinkKind.Empty
            && each.Number > earlier.Number && each.ClusterId != earlier.ClusterId;
        return EmptyStartOf(timeline)?.Timeline >= earlier.Number
            || Walk(timeline, followsData: true).Any(IsLaterStart);
    }

    /// <summary>Returns the link of the latest promotion in the place where a timeline's cluster serves.</summary>
    /// <returns>Null if there was no promotion, or if that is not known.</returns>
    public DataLink? PromotionOf(TimelineRecord timeline) => Walk(timeline, followsData: false)
        .Select(each => each.Continues).FirstOrDefault(link => link?.Kind == LinkKind.Promotion);

    /// <summary>Returns the lives of a timeline's cluster whose marks are certain to concern it. A life is left out if
    /// a later one began without any record of its origin, as it does under an earlier release. That later life may
    /// have come from a promotion, and the notice that the earlier one was replaced would then be out of date.
    /// </summary>
    public IReadOnlyList<string> CertainLivesOf(TimelineRecord timeline)
    {
        int unknown = Walk(timeline, followsData: false).Max(UnknownOriginAt);
        return [.. LineageOf(timeline).Lives.Where(id => !(_byCluster[id].LastOrDefault()?.Number < unknown))];
    }

    /// <summary>Whether a timeline's cluster, or an earlier life of it, had been marked as replaced by this time.
    /// </summary>
    public bool WasReplacedAt(TimelineRecord timeline, DateTime time) =>
        LineageOf(timeline).Lives.Any(id => contents.MarkTimeOf(id) < time);

    private static IEnumerable<string> RestoredIdsOf(TimelineRecord timeline) =>
        [timeline.ClusterId, .. timeline.Continues?.GetRestoredIds() ?? []];

    /// <summary>Returns the number of the timeline or of its parent, if that one's origin is not known, and otherwise
    /// 0. Nothing is known about a parent that retention has deleted.</summary>
    private int UnknownOriginAt(TimelineRecord timeline) => timeline switch
    {
        { Parent: null, Continues: null } => timeline.Number,
        { Parent: { } parent } when !_byNumber.Contains(parent) => parent,
        _ => 0,
    };

    /// <summary>Returns the clusters that were archived here before the latest promotion among these timelines.
    /// </summary>
    /// <param name="timelines">Newest first.</param>
    private IEnumerable<string> ClustersBeforePromotion(TimelineRecord[] timelines)
    {
        if (Array.Find(timelines, each => each.Continues?.Kind == LinkKind.Promotion) is not { } promoted)
            return [];
        return _records.Where(each => each.Number < promoted.Number).Select(each => each.ClusterId)
            .Where(id => id != promoted.ClusterId);
    }

    /// <summary>Returns a timeline and all timelines before it, newest first. The walk ends at a promotion, because
    /// the cluster before a promotion has served in another place.</summary>
    /// <param name="followsData">True to follow only the way that the data has taken. False to also include the
    /// clusters whose place the timeline's cluster has taken without their data.</param>
    private IEnumerable<TimelineRecord> Walk(TimelineRecord timeline, bool followsData)
    {
        SortedDictionary<int, TimelineRecord> pending = new() { [timeline.Number] = timeline };
        while (pending.Count > 0)
        {
            (int number, TimelineRecord at) = pending.Last();
            pending.Remove(number);
            yield return at;
            foreach (TimelineRecord earlier in PredecessorsOf(at, followsData).OfType<TimelineRecord>())
                pending[earlier.Number] = earlier;
        }
    }

    /// <summary>Returns the timelines directly before the given one. An element is null if the archive lacks it.
    /// </summary>
    private TimelineRecord?[] PredecessorsOf(TimelineRecord timeline, bool followsData)
    {
        IEnumerable<TimelineRecord> OlderWith(int? number) => number < timeline.Number ? _byNumber[number.Value] : [];
        TimelineRecord? parent = OlderWith(timeline.Parent).FirstOrDefault();
        if (timeline.Continues is not { } link)
            return followsData && parent?.Origin != timeline.Origin ? [] : [parent];
        if (link.Kind == LinkKind.Promotion)
            return parent?.ClusterId == timeline.ClusterId ? [parent] : [];

        TimelineRecord? linked = OlderWith(link.Timeline).FirstOrDefault(each => each.ClusterId == link.ClusterId)
            ?? _byCluster[link.ClusterId].LastOrDefault(each => each.Number < timeline.Number)?.Record;
        if (followsData)
            return link.Kind == LinkKind.Empty ? [] : [linked];

        // A cluster has no parent if it was installed again, if its owner has changed, or if retention has deleted the
        // parent. It has then taken the place of the cluster that wrote here before.
        TimelineRecord? previous = parent ?? LastBefore(timeline.Number);
        if (parent is not null || previous is null || !(contents.MarkTimeOf(previous.ClusterId) < timeline.Began))
            return [previous, linked];

        // That cluster had already been replaced, and its mark may be out of date. Imported data may be that of its
        // successor, and a deleted parent may have been promoted back under a release that recorded no link.
        bool isImport =
            link.Kind == LinkKind.Restore && linked is null && !RestoredIdsOf(previous).Contains(link.ClusterId);
        return isImport || timeline.Parent is not null ? [linked] : [previous, linked];
    }

    private TimelineRecord? LastBefore(int number)
    {
        int found = _numbers.BinarySearch(number);
        int count = found < 0 ? ~found : found;
        return count == 0 ? null : _byNumber[_numbers[count - 1]].Last();
    }

    /// <summary>Returns those of the candidates that are not related to a timeline's cluster, and have gone on writing
    /// to the archive after that cluster began. Two clusters that share a folder by mistake must not be taken for two
    /// lives of one cluster.</summary>
    private IEnumerable<string> ClustersBeside(TimelineRecord timeline, IEnumerable<string> candidates)
    {
        IReadOnlyList<Timeline> own = RelatedTo(timeline.ClusterId, timeline.Owner);
        DateTime? began = own.Min(each => each.FirstWritten);
        return candidates.Except(own.Select(each => each.Record!.ClusterId))
            .Where(id => _byCluster[id].Max(each => each.LastWritten) - began > OverlapMax);
    }
}
