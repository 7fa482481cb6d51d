using Kv.Primitives;
using Kv.Replication;
using Kvoperator;

namespace Kv.Backup;

/// <summary>Appends a cluster's log to its newest timeline, and begins a new timeline if that is impossible. It keeps
/// no local files: the archive records where to continue, and the members hold their log from there on.</summary>
/// <remarks>At the start, <see cref="TimelineOpener"/> lists the archive and returns the end of the cluster's newest
/// timeline. The archiver asks all members to hold their log (<see cref="LogHolds"/>), and streams it from one of them,
/// preferably the leader (<see cref="LogFeedCursor"/>). The stream starts at an archived entry, the anchor, so that
/// <see cref="LogFollower"/> can check that the member has the same history. New entries are stored as the next
/// numbered segment once per interval, or sooner if the segment is full. Only then does the hold advance, so after a
/// crash the archiver can read the unstored entries again. Files are created only if absent. If the name is taken, by
/// another archiver or by a write that timed out, the archiver drops its buffer and continues after the stored
/// segments. So archivers need no lock.
/// <para>A timeline ends if the cluster ID changes, the log diverges or shows --force-new-cluster, no member has the
/// next entry for three intervals, the leader's clock is set back, or the timeline's end is damaged. The archiver then
/// reads the archive again, in case another archiver got further. Otherwise it takes a base and writes the new
/// timeline's record last, so a crash leaves no timeline without a base.</para></remarks>
public sealed class LogArchiver(ArchiveFolder folder, IArchiveSource source, ArchiverOptions options) : IAsyncDisposable
{
    private const int GapIntervals = 3;
    private const int DelayIntervals = 3;

    /// <summary>A member that sends no marks for this long has lost its leader.</summary>
    private static readonly TimeSpan StaleAfter = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan StoreLimitMax = TimeSpan.FromMinutes(10);

    private readonly TimeProvider _clock = options.Clock;
    private readonly SegmentBuilder _segment = new(options.SegmentBytes);
    private readonly MemoryStream _file = new();
    private readonly Lock _lock = new();
    private volatile ArchiveProgress? _progress;
    private volatile HoldResponse? _leader;
    private volatile Tuple<string, long>? _doing;
    private volatile string? _clockProblem;
    private volatile bool _mustReopen;
    private volatile bool _hasWritten;
    private TimelineRecord? _timeline;
    private LogFollower? _follower;
    private DeadEnd? _deadEnd;
    private ulong _timekeeper;
    private bool _isSetBack;
    private TimeSpan _storeLimit;
    private long _watchedAt;
    private long? _storedAt;
    private long _resumedAt;
    private long? _missingSince;
    private long _heardAt;
    private ulong _heldIndex;

    /// <summary>Null until the archive has been read. Thread-safe.</summary>
    public ArchiveProgress? Progress => _progress;

    /// <summary>Describes the current step if it has run for too long; otherwise null. Thread-safe.</summary>
    public string? Delay =>
        _doing is var (what, since) && _clock.GetElapsedTime(since) > options.Interval * DelayIntervals
            ? $"the archiver has been {what} for more than {DelayIntervals} intervals"
            : null;

    /// <summary>Null if all clocks agree. Thread-safe.</summary>
    public string? ClockProblem => _clockProblem;

    /// <summary>Whether the destination has accepted a segment from this process. Thread-safe.</summary>
    public bool HasWritten => _hasWritten;

    /// <summary>Whether it has read changes that are not stored yet.</summary>
    public bool HasNews => _progress is not null && (_segment.HasNews || _segment.HasNewSeal);

    /// <summary>Does one step: opens the timeline, stores a segment, connects to a member, or reads a batch. After a
    /// failure, call it again.</summary>
    public async Task StepAsync(CancellationToken cancellationToken)
    {
        try
        {
            Begin("waiting for the members");
            if (_timeline is null || _mustReopen)
                await OpenAsync(cancellationToken);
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
        finally
        {
            _doing = null;
        }
    }

    /// <summary>Stores what has been read. If another archiver has taken the segment's name for fewer entries, it reads
    /// the rest again.</summary>
    public async Task FlushAsync(CancellationToken cancellationToken)
    {
        if (!HasNews && (_timeline is null || _segment.IsEmpty))
            return;
        (string id, ulong wanted) = (_progress!.Timeline.Id, _segment.Collected.Last);

        // No further attempt follows, so this write gets all the time that the caller allows.
        _storeLimit = StoreLimitMax;
        do
        {
            cancellationToken.ThrowIfCancellationRequested();
            bool hasAll = _timeline is not null && _segment.Collected.Last >= wanted;
            await (hasAll ? StoreAsync(cancellationToken) : StepAsync(cancellationToken));
            if (_progress.Timeline.Id != id)
                throw new IOException("the timeline has ended");
        }
        while (_segment.Stored.Last < wanted);
    }

    /// <summary>Tells the members how much of their log is still needed. Thread-safe.</summary>
    public async Task RenewHoldsAsync(CancellationToken cancellationToken) =>
        _leader = (await HoldAsync(cancellationToken)).FirstOrDefault(each => each.IsLeader);

    /// <summary>Whether the cluster's log, as it is now, includes the archived one. Thread-safe.</summary>
    public async Task<bool> IsOnTimelineAsync(ArchiveProgress progress, CancellationToken cancellationToken)
    {
        HoldResponse member = (await HoldAsync(cancellationToken))[0];
        await using LogFollower follower = CreateFollower(member, progress.End, cancellationToken);
        return $"{member.ClusterId:x}" == progress.Timeline.ClusterId
            && await follower.CheckAsync() == Continuity.Continues;
    }

    /// <summary>Updates the bases in <see cref="Progress"/>. Thread-safe.</summary>
    public void NoteBases(string timeline, Func<IReadOnlyList<BaseRecord>, IReadOnlyList<BaseRecord>> change)
    {
        lock (_lock)
        {
            if (_progress?.Timeline.Id == timeline)
                _progress = _progress with { Bases = change(_progress.Bases) };
        }
    }

    /// <summary>Makes the next step read the archive again. Thread-safe.</summary>
    public void Reopen() => _mustReopen = true;

    public async ValueTask DisposeAsync()
    {
        await DisconnectAsync();
        await _file.DisposeAsync();
    }

    private void Begin(string what) => _doing = Tuple.Create(what, _clock.GetTimestamp());

    private LogFollower CreateFollower(HoldResponse member, LogEnd end, CancellationToken token) =>
        new(index => source.FollowAsync(member, index, token), member.MemberId, end, token);

    private async Task<IReadOnlyList<HoldResponse>> HoldAsync(CancellationToken token, bool wantsMarks = false)
    {
        IReadOnlyList<HoldResponse> members = await source.HoldAsync(Volatile.Read(ref _heldIndex), wantsMarks, token);
        if (source.ClockOffsets is var offsets && offsets.ContainsKey(members[0].MemberId))
            _clockProblem = ClockCheck.Describe(members[0].MemberId, offsets);
        return members;
    }

    // Without a stream, new entries are stored at once: the cluster may be lost, and they may be its last writes.
    private bool IsDue()
    {
        TimeSpan waited = _storedAt is { } last ? _clock.GetElapsedTime(last) : TimeSpan.MaxValue;

        // A slow write can use up the interval. Without time to read, each segment would get only one batch.
        if (_storedAt is not null && _clock.GetElapsedTime(_resumedAt) < options.Interval / 2)
            waited = TimeSpan.Zero;
        return _segment.IsFull || _segment.HasNewSeal
            || (_segment.HasNews && (waited >= options.Interval || _follower is null))
            || (!_segment.IsEmpty && waited >= options.Interval * ArchiverOptions.IdleIntervals);
    }

    private async Task OpenAsync(CancellationToken cancellationToken)
    {
        await DisconnectAsync();
        (_timeline, _mustReopen) = (null, false);

        // Hold the whole log: a quorum recovery may have shortened it, and a new timeline needs all entries after its
        // base.
        Volatile.Write(ref _heldIndex, 0);
        var opener = new TimelineOpener(folder, source, options, token => HoldAsync(token), Begin);
        if (await opener.OpenAsync(_deadEnd, cancellationToken) is not { } progress)
            return;
        options.Log($"continuing the timeline {progress.Timeline.Number} after revision {progress.End.Mark.Revision}");
        (_timeline, _deadEnd, _storedAt, _missingSince) = (progress.Timeline, null, null, null);
        (_watchedAt, _isSetBack) = (_clock.GetTimestamp(), false);
        StartAfter(progress.End);
        lock (_lock)
            _progress = progress;
    }

    private async Task ConnectAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<HoldResponse> members = await HoldAsync(cancellationToken, wantsMarks: true);
        if (_deadEnd is not null || $"{members[0].ClusterId:x}" != _timeline!.ClusterId)
        {
            _timeline = null;
            return;
        }

        Continuity found = Continuity.Unknown;
        foreach (HoldResponse member in members)
        {
            _follower = CreateFollower(member, _segment.Collected, cancellationToken);
            Continuity continuity = await _follower.CheckAsync();
            if (continuity == Continuity.Continues)
            {
                Follow(member, members);
                return;
            }

            if (continuity == Continuity.Diverged)
                End(TimelineCause.QuorumRecovery, isSameData: await _follower.WasForcedAsync());
            await DisconnectAsync();
            if (_deadEnd is not null)
                return;
            found = continuity == Continuity.Unknown ? found : continuity;
        }

        if (found == Continuity.Unknown)
            throw new IOException("no member has a quorum");

        // A member that does not answer just now may still have the entry.
        _missingSince ??= _clock.GetTimestamp();
        if (_clock.GetElapsedTime(_missingSince.Value) < options.Interval * GapIntervals)
            throw new IOException($"no member that answers has the log after entry {_segment.Collected.Last}");
        End(TimelineCause.Gap, isSameData: false);
    }

    // Merges the time marks of all members, because a member that restarted or lagged lacks some of them.
    private void Follow(HoldResponse member, IReadOnlyList<HoldResponse> members)
    {
        (_leader, _heardAt, _missingSince, _timekeeper) = (null, _clock.GetTimestamp(), null, members[0].MemberId);
        _segment.Remember(members
            .Where(each => member.MemberIds.Contains(each.MemberId) && HasGoodClock(each.MemberId))
            .SelectMany(each => each.Marks));
    }

    private bool HasGoodClock(ulong member) => ClockCheck.Agree(member, _timekeeper, source.ClockOffsets);

    // Marks the timeline as ended. Another archiver may have got further, so the archive is read again before a new
    // timeline begins.
    private void End(TimelineCause cause, bool isSameData) =>
        _deadEnd = new DeadEnd(_timeline!.Id, _segment.Collected.Last, cause, isSameData);

    private async Task ReadAsync(LogFollower follower)
    {
        Begin($"reading the log of the member {follower.MemberId:x}");
        if (await follower.ReadAsync() is not { } batch)
        {
            await DisconnectAsync();
            return;
        }

        long now = batch.UnixMilliseconds;
        if (!HasGoodClock(follower.MemberId))
        {
            batch.Marks.Clear();
            now = long.MaxValue;
        }

        // Times within a timeline must not decrease, so a clock that was set back ends it. The entries applied so far
        // are still stored, with the time of the last mark.
        if (_segment.Collected.Mark.Time - now > TimeMark.Tolerance && follower.MemberId == _timekeeper && !_isSetBack)
        {
            options.Log($"the clock was set back from {ArchiveTime.ToText(_segment.Collected.Mark.Time)}");
            _isSetBack = true;
        }

        if (!_segment.Add(batch, now, ClockCheck.SkewAround(_timekeeper, source.ClockOffsets)))
            End(TimelineCause.QuorumRecovery, isSameData: true);
        else if (_isSetBack && _segment.Collected.Last >= batch.Applied)
            End(TimelineCause.Gap, isSameData: true);
        if (batch.Marks.Count > 0 || !batch.Entries.IsEmpty)
            _heardAt = _clock.GetTimestamp();

        // The leader is the first to apply an entry, so its marks are the most exact. If the followed member has
        // become the leader, a new connection makes its clock the one that counts.
        bool hasBetter = _leader?.MemberId is { } leader && (leader != follower.MemberId || leader != _timekeeper);
        if (_deadEnd is not null || batch.IsMissing || hasBetter || _clock.GetElapsedTime(_heardAt) > StaleAfter)
            await DisconnectAsync();
    }

    private async Task StoreAsync(CancellationToken cancellationToken)
    {
        string id = _timeline!.Id;
        long began = _clock.GetTimestamp();
        LogEnd end = await _segment.WriteAsync(_file, id, options, _clock.GetElapsedTime(_watchedAt, began));
        long watchedAt = began;
        bool isCreated = await CreateAsync(folder.SegmentKey(id, end.Segment), cancellationToken);
        if (!isCreated)
        {
            // The file is another archiver's, or that of an earlier attempt whose answer was lost.
            await DisconnectAsync();
            TimelineRecord timeline = _timeline;
            (_timeline, _deadEnd) = (null, null); // If the file cannot be read, the whole archive is read again.
            SealedFile<SegmentHeader>? next = await folder.ReadSegmentAsync(id, end.Segment, cancellationToken);
            for (; next is not null; next = await folder.TryReadSegmentAsync(id, end.Segment + 1, cancellationToken))
                end = LogEnd.Of(next.Header, next.Sha256);
            (_timeline, watchedAt) = (timeline, _clock.GetTimestamp());
            end = end with { Watched = Math.Max(end.Watched, _segment.Stored.Watched) };
        }

        // A new archiver tries again at once. A whole interval later, it would lose to its predecessor again.
        _hasWritten |= isCreated;
        (_storedAt, _watchedAt) = (_hasWritten ? began : null, watchedAt);
        _heardAt = _resumedAt = _clock.GetTimestamp();
        StartAfter(end);
        lock (_lock)
            _progress = _progress! with { End = end };
    }

    // The timeout is short, so that a hung request is retried soon. It doubles after each expiry, so that a slow link
    // eventually succeeds.
    private async Task<bool> CreateAsync(string key, CancellationToken cancellationToken)
    {
        Begin($"writing {folder.Store.UrlOf(key)}");
        TimeSpan limit = new[] { options.Interval * 2, _storeLimit }.Max();
        using var timeout = new CancellationTokenSource(limit, _clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        long began = _clock.GetTimestamp();
        try
        {
            bool isCreated = await folder.Store.CreateAsync(key, StoredObject.NoMetadata, _file, either.Token);
            _storeLimit = new[] { _storeLimit / 2, _clock.GetElapsedTime(began) * 2 }.Max();
            return isCreated;
        }
        catch (Exception fault) when (fault is OperationCanceledException or IOException
            && timeout.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            _storeLimit = new[] { limit * 2, StoreLimitMax }.Min();
            throw new IOException(
                $"could not write {folder.Store.UrlOf(key)}: no answer within {GoDuration.Format(limit)}", fault);
        }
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
