using System.Text;
using Kv.Primitives;
using Kv.Replication;

namespace Kv.Backup;

/// <summary>Finds a target in an archive and replays the log up to it. It fails instead of guessing a timeline, and
/// instead of stopping before the target.</summary>
public sealed class ArchiveReader
{
    /// <summary>An error must fit in a container's termination message, which has 4 KiB.</summary>
    private const int ErrorBytesMax = 3500;

    private const int WarningLengthMax = 1000;

    /// <summary>A target further in the future is treated as a mistake, and the restore does not wait for it.</summary>
    private static readonly TimeSpan FutureMax = TimeSpan.FromMinutes(1);

    private readonly ArchiveFolder _folder;

    private ArchiveReader(ArchiveFolder folder, ArchiveContents contents, IReadOnlyList<TimelineWindow> windows) =>
        (_folder, Contents, History, Windows) = (folder, contents, new DataHistory(contents), windows);

    public ArchiveContents Contents { get; }

    public DataHistory History { get; }

    /// <summary>Oldest first.</summary>
    public IReadOnlyList<TimelineWindow> Windows { get; }

    public static async Task<ArchiveReader> OpenAsync(ArchiveFolder folder, CancellationToken cancellationToken)
    {
        ArchiveContents contents = await ArchiveContents.ReadAsync(folder, cancellationToken);
        List<TimelineWindow> windows = [];
        foreach (Timeline timeline in contents.Restorable)
            windows.Add(await TimelineWindow.ReadAsync(folder, timeline, cancellationToken));
        return new ArchiveReader(folder, contents, windows);
    }

    /// <summary>Returns a reader that also has the segments added to the newest timeline since this one was
    /// opened.</summary>
    public async Task<ArchiveReader> ExtendAsync(CancellationToken cancellationToken)
    {
        if (Windows is not [.., { Damage: null } last])
            return this;
        while (await _folder.TryReadSegmentAsync(last.Timeline.Id, last.End.Segment + 1, cancellationToken) is { } next)
            last = last with { End = LogEnd.Of(next.Header, next.Sha256) };
        return new ArchiveReader(_folder, Contents, [.. Windows.SkipLast(1), last]);
    }

    /// <summary>The newest timeline of the target's cluster.</summary>
    public TimelineWindow? CurrentOf(RestoreTarget target) =>
        Windows.LastOrDefault(each => target.ClusterId is null || target.ClusterId == each.Timeline.Record!.ClusterId);

    /// <summary>Whether the target may be in entries that the cluster has applied but that are not archived
    /// yet.</summary>
    public bool IsBehind(RestoreTarget target)
    {
        if (target.ClusterRevision is not { } revision || Windows.Count == 0)
            return false;
        TimelineWindow? current = CurrentOf(target);
        if (target.Timeline is { } named && named != current?.Timeline.Number)
            return false;
        TimeMark until = current?.Until ?? Windows[^1].Until with { Revision = 0 };
        return target switch
        {
            { Time: { } time } => ArchiveTime.ToMark(time) > until.Time
                && time < ArchiveTime.Now(TimeProvider.System) + FutureMax,
            { Revision: { } wanted } => wanted <= revision && !Windows.Any(each => each.Covers(target))
                && wanted > until.Revision,
            { Index: not null } => false,
            _ => until.Revision < revision,
        };
    }

    /// <exception cref="CommandFailedException">The target is not in the archive, or in several timelines.</exception>
    /// <exception cref="IOException">A file that is needed is damaged or cannot be read.</exception>
    public async Task<RestorePoint> ReplayAsync(
        RestoreTarget target, Replay replay, CancellationToken cancellationToken)
    {
        List<string> warnings = [];
        if (Contents.NewestLoss is not null || !Windows.Any(each => each.Covers(target)))
            await NoteHiddenStartsAsync(target, cancellationToken);
        TimelineWindow[] choices = Choose(target);
        TimelineWindow window = choices[^1];
        if (!target.IsFixed)
            CheckEnd(target, window, warnings.Add);
        if (target is { IsFixed: false, DeletedKey: null, Timeline: null })
            CheckEmptyStart(window, warnings.Add);
        ulong? index = target.Index;
        TimelineWindow[] withEarlierLives = [.. EarlierLivesOf(target, choices), .. choices];
        if (target.DeletedKey is not null)
            (window, index) = await FindDeletionAsync(withEarlierLives, target, replay, warnings, cancellationToken);
        else if (target.Time is not null)
            (window, index) = await FindTimeAsync(choices, target, warnings.Add, cancellationToken);
        else if (target.Revision is null)
            index ??= window.End.Last;
        if (target.DeletedKey is not null && window != choices[^1])
            warnings.Add($"The deletion is in the earlier timeline {window.Timeline.Number}. Check its time.");
        if (target is { Revision: not null, Timeline: null } && RelatedTo(window).Any(later =>
            later.Timeline.Number > window.Timeline.Number && later.From.Revision <= window.Until.Revision
            && later.Timeline.Record!.Cause == TimelineCause.QuorumRecovery))
        {
            warnings.Add("A later quorum recovery has used revisions again, so that one may have had other data.");
        }

        BaseRecord[] bases =
        [
            .. window.Timeline.Bases.Where(each => each.Index <= index || each.Revision <= target.Revision)
                .DefaultIfEmpty(window.Timeline.Bases[0]),
        ];
        bool IsReached(ReplayStore store) => store.Index >= index || store.Revision >= target.Revision;
        if (!await replay.ReachAsync(window, bases, IsReached, warnings.Add, cancellationToken))
            throw Unreachable($"the log ends at revision {replay.Store.Revision}");
        if (target.Earlier is { } earlier)
        {
            warnings.InsertRange(0, DescribeEarlier(earlier, target, window, replay.Store.Revision));
        }
        else if (target is { IsFixed: false, ClusterRevision: null } && choices[^1] == Windows[^1])
        {
            string end = DescribeEnd(choices[^1], target.DeletedKey is null ? replay.Store.Revision : 0);
            warnings.Insert(0, $"The archive ends at {end}. The cluster was not asked whether it had later writes.");
        }

        if (_folder.Store is BucketView { Warning: { } ofVersions })
            warnings.Insert(0, ofVersions);
        bool isLatest = target is { IsFixed: false, DeletedKey: null };
        string warning = string.Join(' ', warnings);
        return replay.Finish(isLatest ? ArchiveTime.ToTime(window.Until.Time) : target.Time) with
        {
            Warning = warning.Length == 0 ? null : warning[..Math.Min(warning.Length, WarningLengthMax)],
        };
    }

    /// <summary>Returns what a data directory that was restored to this point records about its origin.</summary>
    /// <param name="result">What the restore reports.</param>
    public RestoreOrigin OriginOf(RestorePoint point, string result)
    {
        TimelineWindow window = Windows.First(each => each.Timeline.Number == point.Timeline);
        Lineage lineage = History.LineageOf(window.Timeline.Record!);

        // If this site was promoted back since, the members must know that the marks from before are outdated.
        IReadOnlyList<string> outdated = History.LineageOf(Windows[^1].Timeline.Record!).TakenOver;
        return new RestoreOrigin($"{_folder.Url}, timeline {point.Timeline}, entry {point.Index}", Result: result)
        {
            Link = new DataLink(LinkKind.Restore, point.ClusterId)
            {
                Url = _folder.Url,
                Timeline = point.Timeline,
                Revision = point.Revision,
                RestoredFrom = DataLink.Join(lineage.RestoredFrom.Skip(1)),
                TakenOver = DataLink.Join(outdated.Concat(lineage.TakenOver)),
            },
        };
    }

    /// <summary>Returns the timelines with the history of a cluster's data, oldest first: those that are related to the
    /// cluster, and those of the clusters whose data it continues.</summary>
    public IEnumerable<TimelineWindow> HistoryOf(string clusterId)
    {
        if (History.PresentOf(clusterId, owner: null) is not { } present)
            return [];
        Lineage lineage = History.LineageOf(present);
        HashSet<TimelineWindow> related = [.. RelatedTo(clusterId, owner: null)];
        return Windows.Where(each => related.Contains(each) || lineage.Continues(each.Timeline.Record!.ClusterId));
    }

    /// <summary>Returns the timelines in which to look for changes. In the archive of a replaced cluster, those are
    /// only the timelines that have led to the data of the promoted cluster.</summary>
    /// <param name="earlier">Null if the archive is read for its own cluster.</param>
    public IEnumerable<TimelineWindow> WindowsUpTo(EarlierCluster? earlier)
    {
        if (earlier?.ClusterId is not { } id)
            return Windows;
        int? last = History.PresentOf(id, owner: null)?.Number;
        return HistoryOf(id).Where(each => each.Timeline.Number <= last);
    }

    /// <summary>Returns the warnings for a moment in the archive of a cluster that the restored one has replaced.
    /// </summary>
    private IEnumerable<string> DescribeEarlier(
        EarlierCluster earlier, RestoreTarget target, TimelineWindow window, long reached)
    {
        if (target.DeletedKey is not null)
            yield return "The deletion is from before the promotion. Check its time, because it may not be the last.";
        if (window.Timeline.Record!.ClusterId == earlier.ClusterId && reached > earlier.Revision)
        {
            yield return $"The promoted cluster took over at revision {earlier.Revision}, so this moment has writes "
                + "that it never had.";
        }

        // A replaced cluster is still archived, so its archive can have times at which the promoted cluster served.
        if (target.Time is { } time && History.WasReplacedAt(window.Timeline.Record, time))
        {
            yield return "At this time, the old source had already been replaced, so this moment lacks the promoted "
                + "cluster's writes.";
        }
        else if (earlier.Revision is null)
        {
            yield return "The revision of the promotion is not recorded. Check that this moment is from before the "
                + "promotion.";
        }
    }

    /// <summary>Fails or warns if the latest moment is that of a cluster that began empty, although the archive has the
    /// writes of an earlier cluster. A person who restores after a reinstall usually wants those writes.</summary>
    private void CheckEmptyStart(TimelineWindow window, Action<string> warn)
    {
        int? lacked = History.EmptyStartOf(window.Timeline.Record!)?.Timeline;
        if (Windows.FirstOrDefault(each => each.Timeline.Number == lacked) is not { HasWrites: true } earlier)
            return;
        string wayOn = $"name timeline {lacked}, which ends at {DescribeEnd(earlier, reached: 0)}";
        if (!window.HasWrites)
            throw Unreachable($"this cluster began empty; to get the earlier cluster's newest write, {wayOn}", earlier);
        warn($"This cluster began empty. To get the data of the earlier cluster instead, {wayOn}.");
    }

    /// <summary>Returns the timelines from which the chosen ones were restored across a reinstall. A timeline that has
    /// gone on since then does not count, because its cluster still runs, and the chosen ones are those of a copy.
    /// </summary>
    private IEnumerable<TimelineWindow> EarlierLivesOf(RestoreTarget target, TimelineWindow[] chosen)
    {
        if (target.Timeline is not null)
            return [];
        IReadOnlyList<string> restored = History.LineageOf(chosen[^1].Timeline.Record!).RestoredFrom;
        return Windows.Except(RelatedTo(chosen[^1]))
            .Where(each => restored.Contains(each.Timeline.Record!.ClusterId))
            .Where(each => each.Timeline.Number < chosen[0].Timeline.Number)
            .Where(each => each.Until.Time <= ArchiveTime.ToMark(chosen[^1].Timeline.Record!.Began));
    }

    /// <summary>Whether a target that this archive lacks could be in the archive of a cluster that the target's cluster
    /// has replaced. A time after the promotion cannot, although the replaced cluster may have gone on for a while.
    /// </summary>
    private bool MayBeEarlier(RestoreTarget target)
    {
        if (target.Earlier is not null || (target is { IsFixed: false, DeletedKey: null, Timeline: null }))
            return false;
        if (IsTimeSincePromotion(target) || IsTimeOfEarlierLife(target))
            return false;
        return target.Timeline is not null || !IsAhead(target);
    }

    /// <summary>Whether the target is a time that is known to be after the promotion of the target's cluster.</summary>
    private bool IsTimeSincePromotion(RestoreTarget target) =>
        CurrentOf(target)?.Timeline.Record is { } present && target.Time > History.PromotionOf(present)?.Time;

    /// <summary>Whether an earlier life of the target's cluster served here at the target's time. That shows the time
    /// to be after any promotion, even if retention has deleted the promotion's record.</summary>
    private bool IsTimeOfEarlierLife(RestoreTarget target)
    {
        if (target.Time is null || CurrentOf(target)?.Timeline.Record is not { } present)
            return false;
        IReadOnlyList<string> lives = History.LineageOf(present).Lives;
        return Windows.Any(each => each.Covers(target) && lives.Contains(each.Timeline.Record!.ClusterId)
            && !History.WasReplacedAt(each.Timeline.Record, target.Time.Value));
    }

    private CommandFailedException Missing(RestoreTarget target, CommandFailedException failure) =>
        MayBeEarlier(target) ? new(failure.Message) { Reason = nameof(JobFailure.NotInArchive) } : failure;

    // Only a listing finds earlier bases and timelines, so no lookup has shown the view that they are hidden.
    private async Task NoteHiddenStartsAsync(RestoreTarget target, CancellationToken token)
    {
        if (Contents.NewestLoss is null && IsAhead(target))
            return;
        await _folder.FindHiddenAsync(_folder.TimelinesPrefix, since: default, token);
        foreach (Timeline timeline in Contents.All)
            await _folder.FindHiddenAsync(_folder.BaseKey(timeline.Id, "", ""), since: default, token);
    }

    private bool IsAhead(RestoreTarget target) => Windows is [.., var last]
        && (target.Revision > last.Until.Revision || target.Time > ArchiveTime.ToTime(last.Until.Time));

    private IEnumerable<TimelineWindow> RelatedTo(TimelineWindow window) =>
        RelatedTo(window.Timeline.Record!.ClusterId, window.Timeline.Record.Owner);

    private IEnumerable<TimelineWindow> RelatedTo(string clusterId, string? owner) =>
        Windows.IntersectBy(History.RelatedTo(clusterId, owner), each => each.Timeline);

    /// <summary>Fails or warns if the archive ends before the cluster's log does. That would change which moment is
    /// the latest, and which deletion is the last.</summary>
    private void CheckEnd(RestoreTarget target, TimelineWindow window, Action<string> warn)
    {
        if (window.Damage is not null)
        {
            string rest = $"timeline {window.Timeline.Number} and revision {window.Until.Revision}";
            throw Unreachable($"the end of the log is damaged; to restore what is left, name {rest}", window);
        }

        if (!IsBehind(target))
            return;
        string end = DescribeEnd(window, reached: 0);
        string behind = $"archive ends at {end}, but the cluster has reached revision {target.ClusterRevision}";
        if (target.DeletedKey is null)
            warn($"The {behind}.");
        else if (_folder.Store is BucketView { IsOfPast: true }) // A person has chosen where the archive ends.
            warn($"The {behind}. Later deletions of the key are ignored.");
        else
            throw Unreachable($"the {behind}, so it may lack the last deletion; check the archiver, or name a time");
    }

    /// <param name="reached">The revision that a replay has reached. The log can go on after its last mark.</param>
    private static string DescribeEnd(TimelineWindow window, long reached) =>
        $"revision {Math.Max(reached, window.Until.Revision)} ({ArchiveTime.ToText(window.Until.Time)})";

    /// <returns>The timelines that contain the target and continue each other. For a revision, exactly one.</returns>
    private TimelineWindow[] Choose(RestoreTarget target)
    {
        if (target is { Timeline: null, IsFixed: false } && Contents.NewestLoss is { } damage)
            throw new IOException($"{damage.Message}; to restore what is left, name a timeline", damage);
        TimelineWindow[] choices =
        [
            .. (target switch
            {
                { Timeline: { } number } => Windows.Where(each => each.Timeline.Number == number),
                { ClusterId: { } id, IsFixed: true } => HistoryOf(id).Where(each => !WasAbandoned(each, id, target)),
                { ClusterId: { } id } => RelatedTo(id, owner: null).Where(each => !IsAfterPromotion(each, target)),
                _ => Windows,
            }).Where(each => each.Covers(target)),
        ];
        if (choices.Length == 0)
            throw Missing(target, NotFound(target));
        if (choices.Where(each => !History.IsSuperseded(each.Timeline)).ToArray() is [_, ..] current)
            choices = current;
        if (!target.IsFixed)
            choices = [.. choices.Except(EarlierLivesOf(target, [choices[^1]]))];
        TimelineWindow[] line = [.. choices.Intersect(RelatedTo(choices[^1]))];
        bool isAmbiguous = target.IsFixed
            ? choices.Skip(1).Any(each => target.Time is null || !each.Follows(choices[0]))
            : line.Length < choices.Length;
        line = [.. line.Where(each => each.Timeline.Record!.Origin == choices[^1].Timeline.Record!.Origin)];
        if (isAmbiguous)
            throw Unreachable("several timelines could be meant, so name one", choices);
        return line.Length < choices.Length && target.DeletedKey is null
            ? throw Unreachable("the cluster has come back without its data, so name the timeline that is meant")
            : line;
    }

    /// <summary>Whether the clients had left a timeline's cluster at the target's time. A replaced cluster is still
    /// archived, so after a site was promoted back, its archive has times at which the other site served.</summary>
    /// <param name="clusterId">The cluster whose past is wanted.</param>
    private bool WasAbandoned(TimelineWindow window, string clusterId, RestoreTarget target)
    {
        TimelineRecord record = window.Timeline.Record!;
        return target.Time is { } time && window.Covers(target) && History.WasReplacedAt(record, time)
            && !RelatedTo(clusterId, owner: null).Contains(window);
    }

    /// <summary>Whether a timeline is newer than those of the replaced cluster for which the target is meant. The
    /// promoted cluster has none of its data.</summary>
    private bool IsAfterPromotion(TimelineWindow window, RestoreTarget target) =>
        target.Earlier is not null && window.Timeline.Number > CurrentOf(target)?.Timeline.Number;

    /// <summary>Finds the timeline and the entry for a time. After a clock was set back, several timelines contain the
    /// same time, and the one with the lowest <see cref="TimeDoubt"/> is chosen.</summary>
    private async Task<(TimelineWindow, ulong?)> FindTimeAsync(
        TimelineWindow[] choices, RestoreTarget target, Action<string> warn, CancellationToken cancellationToken)
    {
        DateTime time = target.Time!.Value;
        List<(TimelineWindow Window, TimeDoubt Doubt)> rated = [];
        foreach (TimelineWindow each in choices.Reverse())
            rated.Add((each, await new TimeSearch(_folder, each, warn).RateAsync(time, cancellationToken)));
        (TimelineWindow best, TimeDoubt doubt) = rated.MinBy(each => each.Doubt);

        // A clock that jumped ahead and was set back makes the old timeline cover times that it never observed.
        if (doubt == TimeDoubt.Unwatched && target.Timeline is null
            && Windows.Except(choices).Any(later => later.Follows(best) && later.Timeline.Record!.Began <= time))
        {
            throw Unreachable($"timeline {best.Timeline.Number} has that time only by a clock that was then set back");
        }

        if (choices.Length > 1)
            warn($"A clock was set back, so {choices.Length} timelines have that time. Check the result.");
        return (best, await new TimeSearch(_folder, best, warn).FindAsync(time, cancellationToken));
    }

    // The error names any other timeline that has the target. Such a timeline is never chosen automatically, because it
    // may hold another cluster's data.
    private CommandFailedException NotFound(RestoreTarget target)
    {
        TimelineWindow[] others = [.. Windows.Where(each => each.Covers(target))];
        if (others.Length == 0)
        {
            bool isAhead = IsAhead(target);
            bool isBehind = Windows.Count > 0 && Windows.All(each =>
                target.Revision < each.From.Revision || target.Time < ArchiveTime.ToTime(each.From.Time));

            // The plugin takes the usual words as a reason to try the old source's archive, because earlier releases
            // give no other sign. A time at which this cluster already served must not be looked up there.
            bool isOwnTime = target.Earlier is null && !isAhead && IsTimeSincePromotion(target);
            string missing = isOwnTime
                ? "the cluster had already been promoted at that time, but no timeline has that moment"
                : "no timeline has the target";
            return Unreachable(
                missing + (isAhead ? ", which is after the end of the archive" : "")
                + (isBehind && !isAhead ? ", which is before the archive begins" : "")
                + (Contents.NewestLoss is { } loss ? $", and {loss.Message}" : ""));
        }

        string numbers = string.Join(" or ", others.TakeLast(8).Select(each => each.Timeline.Number));
        string cause = target.Timeline switch
        {
            null => $"the target is only in timeline {numbers}, whose cluster is not {target.ClusterId} and has "
                + "another owner; to restore from it, name the timeline",
            { } named when Windows.Any(each => each.Timeline.Number == named) =>
                $"the target is in timeline {numbers}, but not in timeline {named}, which was named",
            { } named => $"timeline {named} does not exist; the target is in timeline {numbers}",
        };
        return Unreachable(cause, others);
    }

    /// <param name="first">Listed before the other timelines, because the message may be cut.</param>
    private CommandFailedException Unreachable(string cause, params TimelineWindow[] first)
    {
        if (Windows.Count == 0)
        {
            string reason = Contents.NewestLoss is { } damage ? $": {damage.Message}" : "";
            return new($"{_folder.Url} holds no archive{reason}");
        }

        string text = $"cannot restore from {_folder.Url}: {cause}";
        int left = Windows.Count;
        foreach (TimelineWindow window in Windows.Reverse().OrderByDescending(each => first.Contains(each)))
        {
            string longer = $"{text}; {window}";
            if (Encoding.UTF8.GetByteCount(longer) > ErrorBytesMax)
                return new($"{text}; and {left} more");
            (text, left) = (longer, left - 1);
        }

        return new(text);
    }

    // Only a replay shows which entry deletes a key: it may be a transaction, or the end of a lease.
    private async Task<(TimelineWindow, ulong?)> FindDeletionAsync(
        TimelineWindow[] windows, RestoreTarget target, Replay replay, List<string> warnings,
        CancellationToken cancellationToken)
    {
        TimelineWindow? later = null;
        foreach (TimelineWindow window in windows.Reverse())
        {
            if (later is not null && (later.Timeline.Record!.Cause == TimelineCause.QuorumRecovery
                || (later.Follows(window) && later.From.Revision > window.Until.Revision)))
            {
                throw Unreachable(
                    $"timeline {later.Timeline.Number} has no deletion of the key, and the gap before it may have the "
                    + "last one; name a time or an earlier timeline");
            }

            later = window;
            if (window.Damage is not null)
                throw Unreachable("the end of the log is damaged");
            ulong last = window.End.Last;
            for (BaseRecord[] left = [.. window.Timeline.Bases]; left.Length > 0;)
            {
                BaseRecord start = await replay.BeginAsync(window.Timeline, left, _ => { }, cancellationToken);
                left = left[..Array.IndexOf(left, start)];
                var deletions =
                    new DeletionFinder(replay.Store, target, window == windows[^1] ? target.DeletedBy : long.MaxValue);
                replay.Store.Parts.Kv.Changes = deletions;
                await replay.RunAsync(start, window.End, store => store.Index >= last, cancellationToken);
                if (target.Announced?.Review(deletions.Announced) is { } warning)
                    warnings.Add(warning);
                if (deletions.IndexBefore is { } found)
                    return (window, found);
                last = start.Index;
            }
        }

        string text = Encoding.UTF8.GetString(target.DeletedKey!.Value.Span);
        throw Missing(target, Unreachable($"the archive has no deletion of the key '{text}'"));
    }
}
