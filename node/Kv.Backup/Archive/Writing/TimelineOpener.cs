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
        string[] foundings = [.. members.Select(each => each.Founding).Where(each => each.Length > 0)];
        ArchiveProgress WithPast(ArchiveProgress progress) =>
            progress with { Origin = origin, IsFoundedEmpty = foundings.Length > 0 };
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
            return WithPast(new ArchiveProgress(parent.Record, last.Whole, end));
        }

        // Only the log itself outweighs a founding that the archive does not know, as of a founder that was away.
        string[] known = parent?.Record!.ClusterId == clusterId ? parent.Record.Foundings?.Split(',') ?? [] : [];
        bool isNewLife = foundings.Length > 0 && !foundings.Intersect(known).Any() && dead?.IsSameData != true;

        var record = new TimelineRecord(
            SealedFile.Version,
            contents.NextNumber,
            string.Create(CultureInfo.InvariantCulture, $"{contents.NextNumber:d8}-{BaseTaker.RandomId()}"),
            clusterId,
            owner,
            parent?.Number,
            dead?.Cause ?? TimelineCause.NewCluster,
            Began: default)
        {
            Origin = parent?.Record!.Origin ?? 0,
            Foundings = DataLink.Join(isNewLife ? foundings : foundings.Concat(known)),
        };
        var linker = new TimelineLinker(folder, contents, origin);
        bool KeepsData(BaseRecord first) => !isNewLife && MayHaveSameData(first, last, dead);
        ArchiveProgress? begun = await BeginAsync(record, linker, WatchedOf(last), KeepsData, cancellationToken);
        return begun is null ? null : WithPast(begun);
    }

    // Also considers the bases, because an earlier release, which does not record Watched, may have written the last
    // segments.
    private static long WatchedOf(TimelineWindow? window) =>
        window is null ? 0 : Math.Max(window.End.Watched, window.Timeline.Bases.Max(each => each.Watched));

    /// <summary>Whether the cluster's log allows that it still has the previous timeline's data. This decides only
    /// where no founding does, as for a cluster whose founders are gone, or that an earlier release has formed.
    /// </summary>
    private static bool MayHaveSameData(BaseRecord first, TimelineWindow? last, DeadEnd? dead)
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

    /// <summary>Dates a timeline's first base. If no key has changed since a promotion, the base has the state of that
    /// moment, so the timeline begins where the replaced cluster's archive ends.</summary>
    private static DateTime TimeOf(BaseRecord first, TimelineRecord record) =>
        record is { Cause: TimelineCause.NewCluster, Continues: { Kind: LinkKind.Promotion, Time: { } promoted } link }
        && link.FirstRevision == first.Revision && promoted < record.Began
            ? promoted
            : record.Began;

    private async Task<ArchiveProgress?> BeginAsync(
        TimelineRecord record,
        TimelineLinker linker,
        long watched,
        Func<BaseRecord, bool> keepsData,
        CancellationToken cancellationToken)
    {
        options.Log($"taking the first base of the timeline {record.Number}");
        doing($"taking the first base of the timeline {record.Number}");
        BaseRecord first = await _bases.TakeAsync(record.Id, record.ParseClusterId(), segment: 1, cancellationToken);
        long now = (await hold(cancellationToken))[0].UnixMilliseconds;
        record = record with { Began = ArchiveTime.ToTime(now) };
        if (record.Parent is { } parent && !keepsData(first))
        {
            options.Log($"the cluster does not have the data of the timeline {parent}, so retention keeps it");
            record = record with { Origin = record.Number, Cause = TimelineCause.NewCluster };
        }

        record = record with { Continues = await linker.FindAsync(record, cancellationToken) };
        options.Log($"the timeline {record.Number} begins ({record.Cause})");
        first = first with { Of = record, Time = TimeOf(first, record), Watched = watched };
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
