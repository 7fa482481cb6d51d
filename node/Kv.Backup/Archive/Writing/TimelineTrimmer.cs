namespace Kv.Backup;

/// <summary>A file that the bucket has refused to delete.</summary>
/// <param name="Written">When the file was written, by the store's clock.</param>
internal sealed record LockedFile(ObjectLockedException Refusal, DateTime Written);

/// <summary>Makes the deletions of one retention pass, as far as the bucket's locks allow.</summary>
/// <remarks>Readers take every base that has a record for the beginning of a restorable range. So an expired base
/// whose record is locked keeps the log after it, and only the segments before the oldest remaining base are deleted.
/// </remarks>
/// <param name="start">The base with which the retention window begins.</param>
internal sealed class TimelineTrimmer(ArchiveFolder folder, BaseRecord start, ArchiverOptions options)
{
    /// <summary>Limits the memory for a log with very many holes. Later passes get the other ranges.</summary>
    private const int RangesMax = 10_000;

    /// <summary>Deleting millions of segments takes days, and no base is taken during a pass. So a pass leaves the
    /// remaining segments to the next one after this time.</summary>
    private static readonly TimeSpan TimeLimit = TimeSpan.FromMinutes(30);

    private readonly long _beganAt = options.Clock.GetTimestamp();
    private readonly List<LockedFile> _locked = [];

    /// <summary>The files that were tried in vain. The bucket may lock many more.</summary>
    public IReadOnlyList<LockedFile> Locked => _locked;

    public long DeletedSegments { get; private set; }

    /// <param name="line">The timelines with the cluster's data, oldest first.</param>
    public async Task RunAsync(IEnumerable<Timeline> line, CancellationToken token)
    {
        Timeline[] replaced = [.. line.Where(each => string.CompareOrdinal(each.Id, start.Timeline) < 0)];
        foreach (Timeline timeline in replaced)
        {
            if (timeline.Bases.Count > 0)
                options.Log($"deleting the timeline {timeline.Number}, which a later one has replaced for long enough");
            await TrimAsync(timeline, [.. timeline.BaseFiles.Keys], token);
        }

        Timeline first = line.First(each => each.Id == start.Timeline);
        await TrimAsync(first, ExpiredBasesOf(first), token);

        // Without its record, the files of a timeline would belong to no cluster, and would stay forever. So a record
        // is deleted only once a listing shows no such file. It may also link the earlier timelines to the cluster.
        foreach (Timeline timeline in replaced.TakeWhile(each => each is { BaseFiles.Count: 0, Segments.Last: 0 }))
        {
            if (!await TryDeleteAsync(folder.TimelineKey(timeline.Number), token))
                break;
        }
    }

    private static DateTime WrittenAt(Timeline timeline, string baseName) =>
        timeline.BaseFiles[baseName].Max(file => file.Time);

    private string[] ExpiredBasesOf(Timeline timeline)
    {
        IEnumerable<string> earlier = timeline.Bases.TakeWhile(each => each != start).Select(each => each.Name);
        IEnumerable<string> unreadable =
            timeline.Unreadable.Keys.Where(name => WrittenAt(timeline, name) < WrittenAt(timeline, start.Name));
        return [.. earlier, .. unreadable];
    }

    private async Task TrimAsync(Timeline timeline, string[] expiredBases, CancellationToken token)
    {
        HashSet<string> deleted = await DeleteBasesAsync(timeline, expiredBases, token);
        BaseRecord[] remaining = [.. timeline.Bases.Where(each => !deleted.Contains(each.Name))];

        // Also keep the segment before a base's first one: it may be the timeline's last, which records the log's end.
        long last = remaining.Length == 0 ? long.MaxValue : remaining.Min(each => each.Segment) - 2;
        await DeletionSweep.RunAsync(
            timeline.Listed.RangesUpTo(last).TakeLast(RangesMax),
            sequence => TryDeleteSegmentAsync(timeline, sequence, token));
    }

    /// <returns>The names of the bases that no longer have a record.</returns>
    private async Task<HashSet<string>> DeleteBasesAsync(Timeline timeline, string[] names, CancellationToken token)
    {
        string[] oldestFirst = [.. names.OrderBy(name => WrittenAt(timeline, name))];
        HashSet<string> deleted = [];
        await DeletionSweep.RunAsync([new NumberRange(0, oldestFirst.Length - 1)], async position =>
        {
            string name = oldestFirst[position];
            if (!await TryDeleteAsync(folder.BaseKey(timeline.Id, name, ArchiveFolder.RecordEnding), token))
                return false;
            deleted.Add(name);
            try
            {
                await folder.DeleteBaseAsync(timeline.Id, name, token);
                return true;
            }
            catch (ObjectLockedException refusal)
            {
                // A snapshot without a record needs no log. Later passes treat it as the leftover of an attempt.
                _locked.Add(new LockedFile(refusal, WrittenAt(timeline, name)));
                return false;
            }
        });
        return deleted;
    }

    private async Task<bool> TryDeleteSegmentAsync(Timeline timeline, long sequence, CancellationToken token)
    {
        if (options.Clock.GetElapsedTime(_beganAt) > TimeLimit && DeletedSegments > 0)
            return false;
        if (!await TryDeleteAsync(folder.SegmentKey(timeline.Id, sequence), token))
            return false;
        DeletedSegments++;
        return true;
    }

    /// <returns>False if the file is locked.</returns>
    private async Task<bool> TryDeleteAsync(string key, CancellationToken token)
    {
        if (await folder.Store.FindAsync(key, token) is not { } file)
            return true;
        try
        {
            await folder.Store.DeleteAsync(file, token);
            return true;
        }
        catch (ObjectLockedException refusal)
        {
            _locked.Add(new LockedFile(refusal, file.Time));
            return false;
        }
    }
}
