using System.Globalization;
using Kvoperator;

namespace Kv.Snapshots;

/// <summary>Continues a cluster's newest timeline, and begins another when that is impossible. It has no state of its
/// own: the archive says where to continue, and the members keep everything after that.</summary>
public sealed class LogArchiver(ArchiveFolder folder, IArchiveSource source, ArchiverOptions options) : IAsyncDisposable
{
    private const int GapIntervals = 3;

    /// <summary>A member that sends no marks for this long has lost its leader.</summary>
    private static readonly TimeSpan StaleAfter = TimeSpan.FromSeconds(3);

    private readonly TimeProvider _clock = options.Clock;
    private readonly SegmentBuilder _segment = new(options.SegmentBytes);
    private readonly MemoryStream _file = new();
    private readonly BaseTaker _bases = new(folder, source, options.Clock);
    private readonly Lock _lock = new();
    private volatile ArchiveProgress? _progress;
    private volatile HoldResponse? _leader;
    private TimelineRecord? _timeline;
    private LogFollower? _follower;
    private (string Timeline, ulong Last, TimelineCause Cause)? _deadEnd;
    private long? _storedAt;
    private long? _missingSince;
    private long _heardAt;
    private ulong _heldIndex;

    /// <summary>Null until the archive has been read. Thread-safe.</summary>
    public ArchiveProgress? Progress => _progress;

    /// <summary>Does the next piece of work, which mostly is to wait for one batch. After a failure, call it again.
    /// </summary>
    public async Task StepAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (_timeline is null)
                await ResumeAsync(cancellationToken);
            else if (IsDue())
                await StoreAsync(cancellationToken);
            else if (_follower is null)
                await ConnectAsync(cancellationToken);
            else
                await ReadAsync(_follower);
        }
        catch
        {
            await DisconnectAsync();
            throw;
        }
    }

    /// <summary>Stores what has been read.</summary>
    public Task FlushAsync(CancellationToken cancellationToken) =>
        _timeline is not null && !_segment.IsEmpty ? StoreAsync(cancellationToken) : Task.CompletedTask;

    /// <summary>Tells the members how much of their log is still needed. Thread-safe.</summary>
    public async Task RenewHoldsAsync(CancellationToken cancellationToken) =>
        _leader = (await HoldAsync(cancellationToken)).FirstOrDefault(each => each.IsLeader);

    /// <summary>Whether the cluster's log, as it is now, includes the archived one. Thread-safe.</summary>
    public async Task<bool> IsOnTimelineAsync(ArchiveProgress progress, CancellationToken cancellationToken)
    {
        HoldResponse member = (await HoldAsync(cancellationToken))[0];
        await using var follower = new LogFollower(source, member, progress.End, cancellationToken);
        return $"{member.ClusterId:x}" == progress.Timeline.ClusterId
            && await follower.CheckAsync() == Continuity.Continues;
    }

    /// <summary>Updates the bases in <see cref="Progress"/>. Thread-safe.</summary>
    public void NoteBases(BaseRecord oldest, BaseRecord newest)
    {
        lock (_lock)
        {
            if (_progress?.Timeline.Id == oldest.Timeline)
                _progress = _progress with { Oldest = oldest, Newest = newest };
        }
    }

    public async ValueTask DisposeAsync()
    {
        await DisconnectAsync();
        await _file.DisposeAsync();
    }

    private Task<IReadOnlyList<HoldResponse>> HoldAsync(CancellationToken cancellationToken) =>
        source.HoldAsync(Volatile.Read(ref _heldIndex), cancellationToken);

    // Without a member, what was read may be the last of the cluster, so it is stored at once.
    private bool IsDue()
    {
        TimeSpan waited = _storedAt is { } last ? _clock.GetElapsedTime(last) : TimeSpan.MaxValue;
        return _segment.IsFull
            || (_segment.HasNews && (waited >= options.Interval || _follower is null))
            || (!_segment.IsEmpty && waited >= options.Interval * ArchiverOptions.IdleIntervals);
    }

    private async Task ResumeAsync(CancellationToken cancellationToken)
    {
        // The log may have become shorter, and a new timeline needs what follows its base.
        Volatile.Write(ref _heldIndex, 0);
        ulong clusterId = (await HoldAsync(cancellationToken))[0].ClusterId;
        ArchiveContents contents = await ArchiveContents.ReadAsync(folder, cancellationToken);
        TimelineCause cause = TimelineCause.NewCluster;
        if (contents.Restorable.LastOrDefault(each => each.Record!.ClusterId == $"{clusterId:x}") is { } newest)
        {
            try
            {
                LogEnd end = await newest.ReadEndAsync(folder, cancellationToken);
                if (_deadEnd is not { } dead || (dead.Timeline, dead.Last) != (newest.Id, end.Last))
                {
                    Continue(new ArchiveProgress(newest.Record!, newest.Bases[0], newest.Bases[^1], end));
                    return;
                }

                cause = dead.Cause;
            }
            catch (ArchiveDamagedException damage)
            {
                options.Log($"the timeline {newest.Number} cannot be continued: {damage.Message}");
                cause = TimelineCause.Damage;
            }
        }

        await BeginAsync(contents, clusterId, cause, cancellationToken);
    }

    private async Task BeginAsync(
        ArchiveContents contents, ulong clusterId, TimelineCause cause, CancellationToken cancellationToken)
    {
        int number = contents.NextNumber;
        string id = string.Create(CultureInfo.InvariantCulture, $"{number:d8}-{BaseTaker.RandomId()}");
        options.Log($"taking the first base of the timeline {number} ({cause})");
        BaseRecord first = await _bases.TakeAsync(id, clusterId, segment: 1, cancellationToken);
        await _bases.RecordAsync(first, cancellationToken);
        int? parent = contents.RelatedTo($"{clusterId:x}", options.Owner) is [.., var last] ? last.Number : null;
        var record = new TimelineRecord(
            SealedFile.Version, number, id, $"{clusterId:x}", options.Owner, parent, cause, first.Time);
        string key = folder.TimelineKey(number);
        if (await folder.CreateAsync(key, record, cancellationToken)
            || (await folder.TryReadAsync<TimelineRecord>(key, cancellationToken))?.Header.Id == id)
        {
            Continue(new ArchiveProgress(record, first, first, LogEnd.Of(first)));
            return;
        }

        options.Log($"another archiver has begun the timeline {number}");
        await _bases.DiscardAsync(id, first.Name, cancellationToken);
    }

    private void Continue(ArchiveProgress progress)
    {
        options.Log($"continuing the timeline {progress.Timeline.Number} after revision {progress.End.Mark.Revision}");
        (_timeline, _deadEnd, _storedAt, _missingSince) = (progress.Timeline, null, null, null);
        StartAfter(progress.End);
        lock (_lock)
            _progress = progress;
    }

    private async Task ConnectAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<HoldResponse> members = await HoldAsync(cancellationToken);
        if (_deadEnd is not null || $"{members[0].ClusterId:x}" != _timeline!.ClusterId)
        {
            _timeline = null;
            return;
        }

        Continuity found = Continuity.Unknown;
        foreach (HoldResponse member in members)
        {
            _follower = new LogFollower(source, member, _segment.Collected, cancellationToken);
            Continuity continuity = await _follower.CheckAsync();
            if (continuity == Continuity.Continues)
            {
                (_leader, _heardAt, _missingSince) = (null, _clock.GetTimestamp(), null);
                return;
            }

            await DisconnectAsync();
            found = continuity == Continuity.Unknown ? found : continuity;
            if (found == Continuity.Diverged)
                break;
        }

        if (found == Continuity.Unknown)
            throw new IOException("no member has a quorum");

        // A member that does not answer just now may still have the entry.
        _missingSince ??= _clock.GetTimestamp();
        if (found == Continuity.Missing && _clock.GetElapsedTime(_missingSince.Value) < options.Interval * GapIntervals)
            throw new IOException($"no member that answers has the log after entry {_segment.Collected.Last}");
        End(found == Continuity.Missing ? TimelineCause.Gap : TimelineCause.QuorumRecovery);
    }

    // Another archiver may have got further, so the archive is read again before a new timeline begins.
    private void End(TimelineCause cause) => _deadEnd = (_timeline!.Id, _segment.Collected.Last, cause);

    private async Task ReadAsync(LogFollower follower)
    {
        LogBatch batch = await follower.ReadAsync();
        if (!_segment.Add(batch, _clock.GetUtcNow().ToUnixTimeMilliseconds()))
            End(TimelineCause.QuorumRecovery);
        if (batch.Marks.Count > 0 || !batch.Entries.IsEmpty)
            _heardAt = _clock.GetTimestamp();

        // The leader is the first to apply an entry, so its marks are the most exact.
        bool hasBetter = _leader is { } leader && leader.MemberId != follower.MemberId;
        if (_deadEnd is not null || batch.IsMissing || hasBetter || _clock.GetElapsedTime(_heardAt) > StaleAfter)
            await DisconnectAsync();
    }

    private async Task StoreAsync(CancellationToken cancellationToken)
    {
        string id = _timeline!.Id;
        long began = _clock.GetTimestamp();
        LogEnd end = await _segment.WriteAsync(_file, id, options.Encoder);
        if (!await folder.Store.CreateAsync(
            folder.SegmentKey(id, end.Segment), StoredObject.NoMetadata, _file, cancellationToken))
        {
            // The file is another archiver's, or that of an earlier attempt whose answer was lost.
            await DisconnectAsync();
            TimelineRecord timeline = _timeline;
            (_timeline, _deadEnd) = (null, null); // If the file cannot be read, the whole archive is read again.
            SealedFile<SegmentHeader>? next = await folder.ReadSegmentAsync(id, end.Segment, cancellationToken);
            for (; next is not null; next = await folder.TryReadSegmentAsync(id, end.Segment + 1, cancellationToken))
                end = LogEnd.Of(next.Header, next.Sha256);
            _timeline = timeline;
        }

        (_storedAt, _heardAt) = (began, _clock.GetTimestamp());
        StartAfter(end);
        lock (_lock)
            _progress = _progress! with { End = end };
    }

    private void StartAfter(LogEnd end)
    {
        _segment.StartAfter(end);
        Volatile.Write(ref _heldIndex, end.Anchor.Index);
    }

    private async Task DisconnectAsync()
    {
        if (Interlocked.Exchange(ref _follower, null) is { } follower)
            await follower.DisposeAsync();
    }
}
