using System.Text;
using Kv.Primitives;
using Kv.Replication;
using Kv.Store;

namespace Kv.Snapshots;

/// <summary>Finds a target in an archive and replays the log up to it. It fails instead of guessing a timeline, and
/// instead of stopping before the target.</summary>
public sealed class ArchiveReader
{
    /// <summary>The most that a restored state may be older than the time that was asked for.</summary>
    private const long UncertainMillisecondsMax = 15_000;

    /// <summary>An error must fit in a container's termination message, which has 4 KiB.</summary>
    private const int ErrorBytesMax = 3500;

    private readonly ArchiveFolder _folder;

    private ArchiveReader(ArchiveFolder folder, ArchiveContents contents, IReadOnlyList<TimelineWindow> windows) =>
        (_folder, Contents, Windows) = (folder, contents, windows);

    public ArchiveContents Contents { get; }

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

    /// <exception cref="CommandFailedException">The target is not in the archive, or in several timelines.</exception>
    /// <exception cref="IOException">A file that is needed is damaged or cannot be read.</exception>
    public async Task<RestorePoint> ReplayAsync(
        RestoreTarget target, Replay replay, CancellationToken cancellationToken)
    {
        TimelineWindow[] choices = Choose(target);
        TimelineWindow window = choices[^1];
        ulong? index = target.Index;
        if (target.DeletedKey is { } key)
            (window, index) = await FindDeletionAsync(choices, key, replay, cancellationToken);
        else if (target.Time is { } time)
            index = await FindTimeAsync(window, ArchiveTime.ToMark(time), cancellationToken);
        else if (target.Revision is null)
            index ??= window.Damage is null ? window.End.Last : throw Unreachable("the end of the log is damaged");

        IReadOnlyList<BaseRecord> bases = window.Timeline.Bases;
        BaseRecord start =
            bases.LastOrDefault(each => each.Index <= index || each.Revision <= target.Revision) ?? bases[0];
        await replay.BeginAsync(window.Timeline, start, cancellationToken);
        bool IsReached(ReplayStore store) => store.Index >= index || store.Revision >= target.Revision;
        if (!await replay.RunAsync(start, window.End, IsReached, cancellationToken))
            throw Unreachable($"the log ends at revision {replay.Store.Revision}");
        bool isLatest = target is { Time: null, Revision: null, Index: null, DeletedKey: null };
        return replay.Finish(isLatest ? ArchiveTime.ToTime(window.Until.Time) : target.Time);
    }

    /// <summary>The highest revision that clients of a timeline's cluster, or of a related one, are known to have seen.
    /// </summary>
    public long HighestRevisionNear(RestorePoint point) =>
        RelatedTo(Windows.First(each => each.Timeline.Number == point.Timeline)).Max(each => each.Until.Revision);

    private IEnumerable<TimelineWindow> RelatedTo(TimelineWindow window) =>
        RelatedTo(window.Timeline.Record!.ClusterId, window.Timeline.Record.Owner);

    private IEnumerable<TimelineWindow> RelatedTo(string clusterId, string? owner) =>
        Windows.IntersectBy(Contents.RelatedTo(clusterId, owner), each => each.Timeline);

    /// <returns>One timeline, or for the latest moment and for a deletion all that continue each other.</returns>
    private TimelineWindow[] Choose(RestoreTarget target)
    {
        // A record that cannot be read may hide the very timeline or base that is wanted.
        if (target.Timeline is null && Contents.Damage is [var damage, ..])
            throw new IOException($"{damage.Message}; to restore what is left, name a timeline", damage);
        TimelineWindow[] choices =
        [
            .. (target switch
            {
                { Timeline: { } number } => Windows.Where(each => each.Timeline.Number == number),
                { ClusterId: { } id } => RelatedTo(id, owner: null),
                _ => Windows,
            }).Where(each => each.Covers(target)),
        ];
        if (choices.Length == 0)
            throw NotFound(target);
        bool isOneMoment = target is not { Time: null, Revision: null, Index: null };
        return (isOneMoment ? choices.Length > 1 : choices.Except(RelatedTo(choices[^1])).Any())
            ? throw Unreachable("several timelines could be meant, so name one", choices)
            : choices;
    }

    // A timeline that was not considered may hold another cluster's data, so it is only offered.
    private CommandFailedException NotFound(RestoreTarget target)
    {
        TimelineWindow[] others = [.. Windows.Where(each => each.Covers(target))];
        if (others.Length == 0)
            return Unreachable("no timeline has the target");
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
            string reason = Contents.Damage is [var damage, ..] ? $": {damage.Message}" : "";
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

    /// <returns>The last entry that is known to have been applied by then.</returns>
    private async Task<ulong> FindTimeAsync(TimelineWindow window, long time, CancellationToken cancellationToken)
    {
        if (time == window.Until.Time)
            return window.Until.Index;

        // The segment that passes the time has the marks on both sides of it.
        long low = window.Timeline.Bases.Last(each => each.Mark.Time <= time).Segment;
        async Task<IReadOnlyList<TimeMark>?> TryReadAsync(long sequence)
        {
            try
            {
                return (await _folder.ReadSegmentAsync(window.Timeline.Id, sequence, cancellationToken)).Header.Marks;
            }
            catch (ArchiveDamagedException)
            {
                return null; // Nothing after it can be restored, and the target may be before it.
            }
        }

        for (long high = window.End.Segment; low < high;)
        {
            long middle = (low + high) / 2;
            (low, high) = await TryReadAsync(middle) is [.., var last] && last.Time <= time
                ? (middle + 1, high)
                : (low, middle);
        }

        if (await TryReadAsync(low) is not { } marks)
            return window.End.Last; // The replay reports the damage, and how far it got.
        TimeMark before = marks.LastOrDefault(each => each.Time <= time, marks[0]);
        TimeMark after = marks.First(each => each.Time > time);
        return after.Revision == before.Revision || time - before.Time <= UncertainMillisecondsMax
            ? before.Index
            : throw new CommandFailedException(
                $"the archive does not know when revisions {before.Revision + 1} to {after.Revision} were written: "
                + $"between {ArchiveTime.ToText(before.Time)} and {ArchiveTime.ToText(after.Time)}; restore to one of "
                + "these times, or to a revision");
    }

    // Only a replay shows which entry deletes a key: it may be a transaction, or the end of a lease.
    private async Task<(TimelineWindow, ulong?)> FindDeletionAsync(
        TimelineWindow[] windows, ReadOnlyMemory<byte> key, Replay replay, CancellationToken cancellationToken)
    {
        foreach (TimelineWindow window in windows.Reverse())
        {
            if (window.Damage is not null)
                throw Unreachable("the end of the log is damaged");
            ulong last = window.End.Last;
            foreach (BaseRecord start in window.Timeline.Bases.Reverse())
            {
                await replay.BeginAsync(window.Timeline, start, cancellationToken);
                var deletions = new DeletionFinder(replay.Store, key);
                replay.Store.Parts.Kv.Changes = deletions;
                await replay.RunAsync(start, window.End, store => store.Index >= last, cancellationToken);
                if (deletions.IndexBefore is { } found)
                    return (window, found);
                last = start.Index;
            }
        }

        throw Unreachable($"the archive has no deletion of the key '{Encoding.UTF8.GetString(key.Span)}'");
    }

    private sealed class DeletionFinder(ReplayStore store, ReadOnlyMemory<byte> key) : IChangeSink
    {
        /// <summary>The entry before the last deletion so far.</summary>
        public ulong? IndexBefore { get; private set; }

        public void Publish(long revision, ReadOnlySpan<Change> changes)
        {
            foreach (ref readonly Change change in changes)
            {
                if (change.IsDelete && change.Key.Span.SequenceEqual(key.Span))
                    IndexBefore = store.Index;
            }
        }

        public void Restore(long revision)
        {
            MvccStore kv = store.Parts.Kv;
            if (kv.TryGetAt(key.Span, revision - 1, out _) && !kv.TryGetAt(key.Span, revision, out _))
                IndexBefore = store.Index;
        }
    }
}
