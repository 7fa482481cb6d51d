using System.Globalization;
using Kvoperator;

namespace Kv.Backup;

/// <summary>Where and why a timeline could not be continued.</summary>
/// <param name="IsSameData">Whether the member's log has shown that the cluster still has the timeline's data.</param>
internal sealed record DeadEnd(string Timeline, ulong Last, TimelineCause Cause, bool IsSameData = false);

/// <summary>Reads the archive to find the timeline that a cluster continues, and begins one if there is none.
/// <see cref="LogArchiver"/> describes the protocol.</summary>
/// <param name="hold">Renews the holds, and returns the members' responses, the leader's first.</param>
/// <param name="doing">Receives the current activity, such as "reading URL", for the message about a delay.</param>
internal sealed class TimelineOpener(
    ArchiveFolder folder,
    IArchiveSource source,
    ArchiverOptions options,
    Func<CancellationToken, Task<IReadOnlyList<HoldResponse>>> hold,
    Action<string> doing)
{
    private readonly BaseTaker _bases = new(folder, source, options);

    /// <returns>Null if another archiver has just begun a timeline.</returns>
    public async Task<ArchiveProgress?> OpenAsync(DeadEnd? dead, CancellationToken cancellationToken)
    {
        IReadOnlyList<HoldResponse> members = await hold(cancellationToken);
        string clusterId = $"{members[0].ClusterId:x}";
        DataLink? origin = members.Select(each => DataLink.TryParse(each.Origin)).FirstOrDefault(each => each != null);
        doing($"reading {folder.Url}");
        ArchiveContents contents = await ArchiveContents.ReadAsync(folder, cancellationToken);
        var history = new DataHistory(contents);
        string? owner = history.OwnerOf(clusterId, options.Owner);
        IReadOnlyList<Timeline> related = history.RelatedTo(clusterId, owner);
        TimelineWindow? last = related.LastOrDefault(each => each.Bases.Count > 0) is { } usable
            ? await TimelineWindow.ReadAsync(folder, usable, cancellationToken)
            : null;
        Timeline? parent = related.Count > 0 ? related[^1] : null;
        if (parent?.Record!.ClusterId != clusterId)
        {
            dead = null;
        }
        else if (last?.Timeline != parent || (contents.NewestLoss ?? last.Damage) is not null)
        {
            options.Log(
                $"the timeline {parent.Number} cannot be continued: "
                + ((contents.NewestLoss ?? last?.Damage)?.Message ?? "it has no base"));
            dead = new DeadEnd(parent.Id, 0, TimelineCause.Damage);
        }
        else if ((dead?.Timeline, dead?.Last) != (parent.Id, last.End.Last))
        {
            if (last.Loss is { } loss)
                options.Log($"some moments cannot be restored: {loss.Message}");
            LogEnd end = last.End with { Watched = WatchedOf(last) };
            return new ArchiveProgress(parent.Record, last.Whole, end) { Origin = origin };
        }

        var record = new TimelineRecord(
            SealedFile.Version,
            contents.NextNumber,
            string.Create(CultureInfo.InvariantCulture, $"{contents.NextNumber:d8}-{BaseTaker.RandomId()}"),
            clusterId,
            owner,
            parent?.Number,
            dead?.Cause ?? TimelineCause.NewCluster,
            Began: default)
        { Origin = parent?.Record!.Origin ?? 0 };
        var linker = new TimelineLinker(folder, contents, origin);
        ArchiveProgress? begun = await BeginAsync(record, linker, last, dead, cancellationToken);
        return begun is null ? null : begun with { Origin = origin };
    }

    // Also considers the bases, because an earlier release, which does not record Watched, may have written the last
    // segments.
    private static long WatchedOf(TimelineWindow? window) =>
        window is null ? 0 : Math.Max(window.End.Watched, window.Timeline.Bases.Max(each => each.Watched));

    /// <summary>Whether the cluster still has the previous timeline's data. The cluster ID does not prove that, because
    /// a cluster that is bootstrapped again without data may get the same ID.</summary>
    private static bool HasSameData(BaseRecord first, TimelineWindow? last, DeadEnd? dead)
    {
        // An entry adds one revision at most, so only a restored or recovered cluster has more revisions than entries.
        if ((ulong)first.Revision > first.Index)
            return true;
        if (dead is null || last is null)
            return false;
        if (dead.Cause == TimelineCause.QuorumRecovery)
            return dead.IsSameData;
        LogEnd known = dead.IsSameData ? LogEnd.Of(last.Timeline.Bases[^1]) : last.End;
        return first.Index >= known.Last && first.Term >= known.Term && first.Revision >= known.Mark.Revision;
    }

    private async Task<ArchiveProgress?> BeginAsync(
        TimelineRecord record,
        TimelineLinker linker,
        TimelineWindow? last,
        DeadEnd? dead,
        CancellationToken cancellationToken)
    {
        options.Log($"taking the first base of the timeline {record.Number}");
        doing($"taking the first base of the timeline {record.Number}");
        BaseRecord first = await _bases.TakeAsync(record.Id, record.ParseClusterId(), segment: 1, cancellationToken);
        long now = ClockCheck.TimeOf((await hold(cancellationToken))[0].UnixMilliseconds, options.Clock);
        record = record with { Began = ArchiveTime.ToTime(now) };
        if (record.Parent is { } parent && !HasSameData(first, last, dead))
        {
            options.Log($"the cluster does not have the data of the timeline {parent}, so retention keeps it");
            record = record with { Origin = record.Number, Cause = TimelineCause.NewCluster };
        }

        record = record with { Continues = await linker.FindAsync(record, first, cancellationToken) };
        options.Log($"the timeline {record.Number} begins ({record.Cause})");
        first = first with { Of = record, Time = record.Began, Watched = WatchedOf(last) };
        await _bases.RecordAsync(first, cancellationToken);
        string key = folder.TimelineKey(record.Number);
        if (await folder.CreateAsync(key, record, cancellationToken)
            || (await folder.TryReadAsync<TimelineRecord>(key, cancellationToken))?.Header.Id == record.Id)
        {
            return new ArchiveProgress(record, [first], LogEnd.Of(first));
        }

        options.Log($"another archiver has begun the timeline {record.Number}");
        await BaseTaker.TryDeleteAsync(folder, record.Id, first.Name, cancellationToken);
        return null;
    }
}
