namespace Kv.Snapshots;

/// <summary>Takes new bases and applies retention. It runs beside the <see cref="LogArchiver"/>, because both can take
/// much longer than an interval.</summary>
public sealed class ArchiveUpkeep(
    LogArchiver archiver, ArchiveFolder folder, IArchiveSource source, ArchiverOptions options)
{
    private readonly BaseTaker _bases = new(folder, source, options.Clock);
    private readonly ArchiveRetention _retention = new(folder, options);
    private ArchiveProgress? _earlier;
    private BaseRecord? _taken;
    private long? _trimmedAt;
    private int _trimCount;

    /// <summary>How often retention has ended, even with a failure. Thread-safe.</summary>
    public int TrimCount => Volatile.Read(ref _trimCount);

    // Each pass lists the archive, and listings cost money.
    private TimeSpan TrimInterval => new[] { TimeSpan.FromHours(1), options.KeepFor / 4 }.Min();

    /// <summary>Does what is due. After a failure, call it again.</summary>
    public async Task StepAsync(CancellationToken cancellationToken)
    {
        if (archiver.Progress is not { } progress)
            return;

        // The snapshot may come from a follower, which can be behind the newest segment.
        LogEnd before = (_earlier?.Timeline.Id == progress.Timeline.Id ? _earlier : progress).End;
        _earlier = progress;
        if (_taken is not null)
        {
            await RecordAsync(_taken, progress, cancellationToken);
        }
        else if (_trimmedAt is not { } last || options.Clock.GetElapsedTime(last) >= TrimInterval)
        {
            // This comes first, because it also frees space in a full destination, and finds other archivers' bases.
            _trimmedAt = options.Clock.GetTimestamp();
            try
            {
                await _retention.RunAsync(progress, archiver.NoteBases, cancellationToken);
            }
            finally
            {
                Interlocked.Increment(ref _trimCount);
            }
        }
        else if (ArchiveTime.ToTime(progress.End.Mark.Time) - progress.Newest.Time >= options.BaseInterval)
        {
            ulong clusterId = progress.Timeline.ParseClusterId();
            BaseRecord taken =
                await _bases.TakeAsync(progress.Timeline.Id, clusterId, before.Segment + 1, cancellationToken);
            if (taken.Index >= before.Last)
                _taken = taken;
            else
                await _bases.DiscardAsync(taken.Timeline, taken.Name, cancellationToken);
        }
    }

    // A quorum recovery during the snapshot would make it one of another history. So it counts only once the log has
    // reached it, and the cluster is seen to have that log afterwards.
    private async Task RecordAsync(BaseRecord taken, ArchiveProgress progress, CancellationToken cancellationToken)
    {
        if (taken.Timeline != progress.Timeline.Id)
        {
            await _bases.DiscardAsync(taken.Timeline, taken.Name, cancellationToken);
            _taken = null;
        }
        else if (progress.End.Last >= taken.Index && await archiver.IsOnTimelineAsync(progress, cancellationToken))
        {
            await _bases.RecordAsync(taken, cancellationToken);
            options.Log($"took a base at revision {taken.Revision}");
            archiver.NoteBases(progress.Oldest, taken);
            _taken = null;
        }
    }
}
