using System.Security.Cryptography;

namespace Kv.Backup;

/// <summary>Deletes the bases and segments that precede the retention window. The window starts at a base that is old
/// enough, matches its hash when read back, and has all later segments. Only timelines with the running cluster's data
/// are trimmed, because the others may be the last copy of a lost cluster. Ages come from <see cref="LogEnd.Watched"/>,
/// so a wrong wall clock cannot shorten the window.</summary>
internal sealed class ArchiveRetention(ArchiveFolder folder, ArchiverOptions options)
{
    private const int BufferBytes = 128 << 10;

    /// <summary>The longest that taking a base is assumed to last, and how long a base's verification stays
    /// valid.</summary>
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly HashSet<string> _damaged = [];
    private readonly StallDetector _stalls = new(options);
    private (string Name, long At)? _verified;
    private volatile RetentionStall? _stall;

    /// <summary>The present pass's first deletion that has failed for another reason than a lock.</summary>
    private IOException? _failure;

    /// <summary>Why the passes free no log; null if they do, or only wait for an ordinary lock. Thread-safe.</summary>
    public RetentionStall? Stall => _stall;

    /// <param name="keeping">Gets the usable bases of the current timeline, before anything is deleted.</param>
    /// <exception cref="IOException">The archive cannot be read, or a deletion has failed. In the second case, the
    /// pass has first made all other deletions that it could.</exception>
    public async Task RunAsync(
        ArchiveContents contents,
        ArchiveProgress progress,
        Action<IReadOnlyList<BaseRecord>> keeping,
        CancellationToken cancellationToken)
    {
        _failure = null;
        TimelineRecord current = progress.Timeline;
        var history = new DataHistory(contents);
        Timeline[] line =
        [
            .. history.RelatedTo(current.ClusterId, history.OwnerOf(current.ClusterId, options.Owner))
                .Where(each => each.Record!.Origin == current.Origin && each.Number <= current.Number),
        ];
        _damaged.IntersectWith(line.SelectMany(each => each.Bases).Select(each => each.Name));
        (List<BaseRecord> whole, List<BaseRecord> old) = await SurveyAsync(line, progress, cancellationToken);
        void Keep() =>
            keeping([.. whole.Where(each => each.Timeline == current.Id && !_damaged.Contains(each.Name))]);
        Keep();

        // An unconfirmed base may have wrong data, so the log from a confirmed one must stay.
        BaseRecord[] candidates = [.. old.Intersect(whole).Where(each => !each.IsUnconfirmed)];
        BaseRecord? start = await FindStartAsync(line, candidates, cancellationToken);
        whole.RemoveRange(0, start is null ? 0 : whole.IndexOf(start));
        Keep();
        IReadOnlyList<LockedFile> locked = start is null ? [] : await TrimAsync(line, start, cancellationToken);
        NoteStall(_stalls.Assess(locked, UrlIfDamaged(candidates.LastOrDefault()), contents.NewestFile));

        // The files of an unfinished base must be old by both the store's clock and the cluster's.
        DateTime now = new[] { contents.NewestFile, ArchiveTime.ToTime(progress.End.Mark.Time) }.Min();
        foreach (Timeline timeline in line.Where(timeline => whole.Exists(each => each.Timeline == timeline.Id)))
            await DeleteAttemptsAsync(timeline, now, Day, cancellationToken);

        // Delete the leftovers of attempts to begin a timeline that lost the number to another archiver, or that never
        // recorded a base.
        foreach (Timeline attempt in contents.All.Where(each => each is { Record: null, Segments.Last: 0 }))
        {
            if (contents.Restorable.Any(each => each.Number == attempt.Number) || attempt.Bases.Count == 0)
                await DeleteAttemptsAsync(attempt, now, options.KeepFor + Day, cancellationToken);
        }

        if (_failure is not null)
            throw new IOException($"retention leaves expired files behind: {_failure.Message}", _failure);
    }

    /// <returns>The expired files that the bucket has locked.</returns>
    private async Task<IReadOnlyList<LockedFile>> TrimAsync(Timeline[] line, BaseRecord start, CancellationToken token)
    {
        var trimmer = new TimelineTrimmer(folder, start, options);
        await trimmer.RunAsync(line, token);
        _failure = trimmer.Failure;
        if (trimmer.DeletedSegments > 0)
            _stalls.NoteProgress();
        if (trimmer.Locked is [var first, ..])
        {
            options.Log(
                $"retention has deleted {trimmer.DeletedSegments} segments, and leaves locked files for later: "
                + first.Refusal.Message);
        }

        return trimmer.Locked;
    }

    private string? UrlIfDamaged(BaseRecord? start) => start is not null && _damaged.Contains(start.Name)
        ? folder.Store.UrlOf(folder.BaseKey(start.Timeline, start.Name, ArchiveFolder.BaseEnding))
        : null;

    private void NoteStall(RetentionStall? stall)
    {
        if (stall is not null && stall != _stall)
            options.Log($"retention makes no progress because of {stall.File} ({stall.Cause}), so the archive grows");
        _stall = stall;
    }

    /// <summary>Deletes the unfinished bases whose files are all older than <paramref name="age"/>.</summary>
    private async Task DeleteAttemptsAsync(Timeline timeline, DateTime now, TimeSpan age, CancellationToken token)
    {
        foreach ((string name, List<StoredObject> files) in timeline.BaseFiles)
        {
            if (!files.TrueForAll(file => now - file.Time > age))
                continue;
            if (timeline.Record is not null && await HasRecordAsync(timeline, name, token))
                continue;
            try
            {
                await folder.DeleteBaseAsync(timeline.Id, name, token);
            }
            catch (IOException failure)
            {
                if (failure is not ObjectLockedException)
                    _failure ??= failure;
            }
        }
    }

    private async Task<bool> HasRecordAsync(Timeline timeline, string baseName, CancellationToken token)
    {
        string record = folder.BaseKey(timeline.Id, baseName, ArchiveFolder.RecordEnding);
        return timeline.BaseFiles[baseName].Exists(file => file.Key == record)
            || await folder.Store.FindAsync(record, token) is not null;
    }

    /// <returns>The bases that have all the log after them, and those that are older than the window.</returns>
    private async Task<(List<BaseRecord> Whole, List<BaseRecord> Old)> SurveyAsync(
        Timeline[] line, ArchiveProgress progress, CancellationToken cancellationToken)
    {
        (List<BaseRecord> whole, List<BaseRecord> old, long watched) = ([], [], 0);
        foreach (Timeline timeline in line.Where(each => each.Bases.Count > 0))
        {
            TimelineWindow window = await TimelineWindow.ReadAsync(folder, timeline, cancellationToken);
            ArchiveDamagedException? loss = window.Loss;
            IReadOnlyList<BaseRecord> bases = window.Whole;

            // If the last segment is lost, the archive only looks shorter. The archiver's progress reveals the loss.
            if (timeline.Id == progress.Timeline.Id && window.End.Segment < progress.End.Segment)
                (bases, loss) = ([], folder.Damage(folder.SegmentKey(timeline.Id, progress.End.Segment), "is lost"));
            if (loss is not null && timeline.Id == progress.Timeline.Id && progress.Bases.Except(bases).Any())
                options.Log($"some moments cannot be restored: {loss.Message}");
            whole.AddRange(bases);

            // Use the running maximum, because a base cannot be older than the log before it. A base's own Watched is
            // too low if an earlier release wrote it, or if a stale listing hid its parent timeline.
            foreach (BaseRecord start in timeline.Bases)
            {
                watched = Math.Max(watched, start.Watched);
                if (progress.End.Watched - watched >= options.KeepFor.TotalMilliseconds)
                    old.Add(start);
            }

            watched = Math.Max(watched, window.End.Watched);
        }

        return (whole, old);
    }

    /// <returns>The base with which the window begins; null if nothing is to be deleted.</returns>
    private async Task<BaseRecord?> FindStartAsync(
        Timeline[] line, IEnumerable<BaseRecord> candidates, CancellationToken cancellationToken)
    {
        foreach (BaseRecord start in candidates.Reverse().Where(each => !_damaged.Contains(each.Name)))
        {
            bool isFirst = line[0].Bases is [var first, ..] && first == start
                && (line[0].Segments.First == 0 || line[0].Segments.First >= start.Segment - 1);
            if (isFirst)
                return null;
            if (await ReadsBackAsync(start, cancellationToken))
                return start;
            options.Log($"the base {start.Name} is damaged, so retention keeps what precedes it");
            _damaged.Add(start.Name);
        }

        return null;
    }

    private async Task<bool> ReadsBackAsync(BaseRecord start, CancellationToken cancellationToken)
    {
        if (_verified is var (name, at) && name == start.Name && options.Clock.GetElapsedTime(at) < Day)
            return true;
        string key = folder.BaseKey(start.Timeline, start.Name, ArchiveFolder.BaseEnding);
        if (await folder.Store.FindAsync(key, cancellationToken) is not { } file)
            return false;
        await using var content =
            new BufferedStream(await folder.Store.OpenAsync(file, cancellationToken), BufferBytes);
        if (Convert.ToHexStringLower(await SHA256.HashDataAsync(content, cancellationToken)) != start.Sha256)
            return false;
        _verified = (start.Name, options.Clock.GetTimestamp());
        return true;
    }
}
