namespace Kv.Backup;

/// <summary>A file that the bucket protects against deletion.</summary>
/// <param name="Written">When the file was written, by the store's clock.</param>
internal sealed record LockedFile(ObjectLockedException Refusal, DateTime Written);

/// <summary>Makes the deletions of one retention pass. A file that cannot be deleted, for whatever reason, does not
/// stop the deletion of the others.</summary>
/// <remarks>Readers take every base that has a record for the beginning of a restorable range. So an expired base
/// whose record may still exist keeps the log after it, and only the segments before the oldest remaining base are
/// deleted.</remarks>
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

    /// <summary>The locked files that were tried. The bucket may lock many more.</summary>
    public IReadOnlyList<LockedFile> Locked => _locked;

    /// <summary>The first deletion that has failed for another reason than a lock; null if there is none.</summary>
    public IOException? Failure { get; private set; }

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

            // A snapshot without a record needs no log. If it stays, later passes treat it as an attempt's leftover.
            return await TryAsync(() => folder.DeleteBaseAsync(timeline.Id, name, token), WrittenAt(timeline, name));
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

    /// <returns>False if the file may still exist.</returns>
    /// <exception cref="IOException">The file cannot be looked up. That ends the pass while the store is down.
    /// </exception>
    private async Task<bool> TryDeleteAsync(string key, CancellationToken token)
    {
        StoredObject? file = await folder.Store.FindAsync(key, token);
        return file is null || await TryAsync(() => folder.Store.DeleteAsync(file, token), file.Time);
    }

    private async Task<bool> TryAsync(Func<Task> delete, DateTime written)
    {
        try
        {
            await delete();
            return true;
        }
        catch (ObjectLockedException refusal)
        {
            _locked.Add(new LockedFile(refusal, written));
            return false;
        }
        catch (IOException failure)
        {
            Failure ??= failure;
            return false;
        }
    }
}
