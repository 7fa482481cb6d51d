using Authpb;
using Kv.Files;
using Kv.Primitives;
using Kv.Store;

namespace Kv.Backup;

/// <summary>Replays one timeline of an archive onto a local database, and only reads the archive. It asks for the
/// next segment by name. It lists the archive only at its start, when that segment is overdue, and when
/// <see cref="SourceWatch"/> has seen a sign that the source was restored or replaced.</summary>
/// <param name="directory">The caller holds its lock.</param>
public sealed class StandbyFollower(
    ArchiveFolder folder, SnapshotDecoding decoding, IDisk disk, StandbyDirectory directory, TimeProvider clock)
    : IDisposable
{
    /// <summary>After this many segments without a pause, the standby is behind, and merges compactions. Otherwise it
    /// runs each by itself, to compare its hash with the source's.</summary>
    private const int BehindSegments = 3;

    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan SurveyPauseMax = TimeSpan.FromMinutes(5);

    private readonly StandbyShrinker _shrinker = new(clock);
    private readonly SourceWatch _watch = new(folder, clock);
    private volatile StandbyRecord? _held = directory.Read();
    private volatile StandbyException? _finding;
    private volatile bool _isAtEnd;
    private Replay? _replay;
    private (long At, TimeSpan Pause)? _surveyed;
    private long _heardAt = clock.GetTimestamp();
    private long _changedAt = clock.GetTimestamp();
    private int _failures;
    private long _segmentsInARow;
    private (string File, ulong AuthRevision, UserRights Value)? _rights;

    /// <summary>The timeline to begin with. If the standby has an earlier one, it starts over.</summary>
    public int? Timeline { get; init; }

    public Func<string, long> FreeBytesAt { get; init; } = DiskSpaceCheck.FreeBytesAt;

    /// <summary>Thread-safe.</summary>
    public StandbyStatus Status
    {
        get
        {
            StandbyRecord? held = _held;
            SourceFate? fate = held is null ? null : FateOf(held);
            (StandbyState state, string? problem) = (held, _finding) switch
            {
                ({ IsPromoted: true }, _) => (StandbyState.Promoted, "a promotion has taken over the data"),
                (_, { } found) => (found.State, found.Message),
                (null or { Status.AsOf: null }, _) when !IsOverdue || held is null => (StandbyState.Starting, null),
                ({ IsMismatch: true, Compared: { } theirs }, _) => (StandbyState.HashMismatch,
                    $"the standby's hash at revision {theirs.Revision} is not the source's, {theirs.Hash}"),
                (not null, _) when fate is not null => StandbySurvey.Describe(fate, held.Timeline),
                ({ Status.Seal: not null }, _) when !IsOverdue => (StandbyState.SourceSealed, null),
                _ when IsOverdue => (_isAtEnd ? StandbyState.SourceSilent : StandbyState.CatchingUp, null),
                _ => (IsIdle ? StandbyState.SourceIdle : StandbyState.Replaying, (string?)null),
            };
            return (held?.Status ?? new StandbyStatus()) with { State = state, Problem = problem, Fate = fate };
        }
    }

    private TimeSpan Interval => TimeSpan.FromSeconds(Math.Clamp(_held?.Source?.IntervalSeconds ?? 10, 1, 3600));

    private TimeSpan IdleSpan => Interval * ArchiverOptions.IdleIntervals;

    private bool IsIdle => clock.GetElapsedTime(_changedAt) > IdleSpan;

    // An idle source still stores segments. The stopwatch notices their absence even if the source's clock is ahead.
    private bool IsOverdue =>
        new[] { clock.GetUtcNow().UtcDateTime - _held?.Status.AsOf, clock.GetElapsedTime(_heardAt) }.Max()
            > IdleSpan + (2 * (Interval + PauseMax));

    /// <summary>Fetches a base or replays a segment, if there is one. A failure shows in the status.</summary>
    /// <returns>How long to wait before the next step.</returns>
    public async Task<TimeSpan> StepAsync(CancellationToken cancellationToken)
    {
        try
        {
            bool hasAdvanced = _held is not { IsPromoted: true } && await AdvanceAsync(cancellationToken);
            SaveFate();
            if (hasAdvanced)
            {
                (_finding, _isAtEnd, _heardAt) = (null, false, clock.GetTimestamp());
                _surveyed = (_heardAt, TimeSpan.Zero);
                return TimeSpan.Zero;
            }
        }
        catch (Exception fault) when (fault is IOException or CommandFailedException or CorruptDataException
            or UnauthorizedAccessException or InvalidDataException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            _finding = new StandbyException(StateOf(fault), fault.Message);
        }

        // A lasting failure may download the same segment each time.
        _failures = _finding is null ? 0 : Math.Min(_failures + 1, 10);
        return _failures > 0 ? _failures * PauseMax : IsIdle ? PauseMax : new[] { PauseMax, Interval / 5 }.Min();
    }

    public void Dispose() => Interlocked.Exchange(ref _replay, null)?.Dispose();

    // A cluster that began without the source's data, or whose origin is unknown, may only share the source's folder.
    // Such a cluster says something about the source only once the source itself has stopped writing.
    private SourceFate? FateOf(StandbyRecord held)
    {
        SourceFate? fate = _watch.FateOf(held);
        bool mayRunBeside = fate?.Kind is FateKind.StartedEmpty or FateKind.Unknown;
        return mayRunBeside && !(IsOverdue && _isAtEnd) ? null : fate;
    }

    // A standby that restarts while its bucket is out of reach must still know that its data is out of date.
    private void SaveFate()
    {
        if (_held is { IsPromoted: false } held && _watch.FateOf(held) is var fate && fate != held.Status.Fate)
            Save(held with { Status = held.Status with { Fate = fate } });
    }

    private static StandbyState StateOf(Exception fault) => fault switch
    {
        StandbyException named => named.State,
        MissingKeyException => StandbyState.WrongKey,
        ArchiveDamagedException damage => damage.IsOfLaterRelease ? StandbyState.NewerRelease : StandbyState.Gap,
        CorruptDataException => StandbyState.VolumeDamaged,
        _ => StandbyState.Failing,
    };

    private async Task<bool> AdvanceAsync(CancellationToken token)
    {
        if (_held is not { } held || Timeline > held.Timeline.Number)
        {
            if (await SurveyAsync(token) is not { } first)
                return false;
            Timeline chosen = await first.ChooseAsync(Timeline, _held?.Timeline, token);
            await BeginAsync(chosen, token);
            await _watch.NoteAsync(first.Contents, chosen.Record!, token);
            return true;
        }

        await WatchAsync(held, token);
        (bool isDone, ArchiveDamagedException? damage) = await TryNextAsync(held, token);
        _isAtEnd = !isDone;
        bool isExpected = damage is null && !IsOverdue && _surveyed is not null && _finding is null;
        if (isDone || isExpected || await SurveyAsync(token) is not { } survey)
            return isDone;

        // The segment may have arrived during the listing.
        (isDone, damage) = await TryNextAsync(held, token);
        if (!isDone && survey.Explain(held, damage, FateOf(held)) is { } own)
            return await BeginAsync(own, token);
        _finding = null;
        return isDone;
    }

    // A failure does not hold up the replay. If the archive cannot be read at all, the replay reports that.
    private async Task WatchAsync(StandbyRecord held, CancellationToken token)
    {
        try
        {
            await _watch.StepAsync(held.Timeline, token);
        }
        catch (Exception fault) when (fault is IOException or CommandFailedException)
        {
            token.ThrowIfCancellationRequested();
        }
    }

    /// <returns>Null if it is too early. The pause grows, because listings and the download of a base cost money.
    /// </returns>
    private async Task<StandbySurvey?> SurveyAsync(CancellationToken cancellationToken)
    {
        if (_surveyed is var (at, pause) && clock.GetElapsedTime(at) < pause)
            return null;
        TimeSpan longer = PauseMax + (1.5 * (_surveyed?.Pause ?? default));
        _surveyed = (clock.GetTimestamp(), new[] { longer, SurveyPauseMax }.Min());
        ArchiveContents contents = await ArchiveContents.ReadAsync(folder, cancellationToken);
        if (_held is { } held)
            await _watch.NoteAsync(contents, held.Timeline, cancellationToken);
        return new StandbySurvey(folder, contents);
    }

    // The present database stays until the position names the new one.
    private async Task<bool> BeginAsync(Timeline timeline, CancellationToken cancellationToken)
    {
        Dispose();
        directory.Sweep();
        string file = $"{timeline.Number}-{BaseTaker.RandomId()}.db";
        long after = timeline.Id == _held?.Timeline.Id ? _held.Segment + 1 : 0;
        try
        {
            using Replay replay = CreateReplay(file);

            // The last one is tried first, and an unconfirmed base may have wrong data.
            BaseRecord[] bases =
                [.. timeline.Bases.Where(each => each.Segment > after).OrderBy(each => each.IsUnconfirmed ? 0 : 1)];
            BaseRecord start = await replay.BeginAsync(timeline, bases, _ => { }, cancellationToken);
            disk.SyncDirectory(directory.Root);
            var status = new StandbyStatus
            {
                Timeline = timeline.Number,
                ClusterId = timeline.Record!.ClusterId,
                IsEncrypted = start.Recipients is { } recipients ? recipients is not "" : null,
            };
            Save(Describe(new(SealedFile.Version, timeline.Record, file, start.Segment - 1, "", status), replay.Store));
            return true;
        }
        finally
        {
            _held = directory.Read();
            directory.Sweep();
        }
    }

    private async Task<(bool IsDone, ArchiveDamagedException? Damage)> TryNextAsync(
        StandbyRecord held, CancellationToken token)
    {
        try
        {
            Replay replay = _replay ??= Open(held);
            if (held.Status.Rights is null) // 10.4.0 has saved the position.
                Save(held = held with { Status = held.Status with { Rights = RightsOf(held, replay.Store) } });
            if (await folder.TryReadSegmentAsync(held.Timeline.Id, held.Segment + 1, token) is not { } next)
            {
                CleanUp(held, replay.Store);
                return (false, null);
            }

            SegmentHeader header = next.Header;
            if (header.First > replay.Store.Index + 1 || (held.Sha256 != "" && header.Previous != held.Sha256))
                throw new ArchiveDamagedException(next.Url, "does not continue the log that the standby has replayed");
            RequireKnown(header.Source?.Release);
            bool? isEncrypted = IsEncrypted(next) ?? held.Status.IsEncrypted;
            held = held with { Status = held.Status with { IsEncrypted = isEncrypted } };
            Apply(held, await new SegmentChain(folder, decoding).DecodeAsync(next, replay.Store.Index, token));
            return (true, null);
        }
        catch (ArchiveDamagedException damage) when (!damage.IsOfLaterRelease)
        {
            return (false, damage);
        }
    }

    // A segment without entries is never encoded, and names its recipients only since 10.4.0.
    private static bool? IsEncrypted(SealedFile<SegmentHeader> segment) => segment.Header switch
    {
        { Recipients: not null } => true,
        { IsEncoded: true } => SnapshotDecoding.IsEncrypted(segment.Payload),
        { Bytes: 0, Source: null } => null,
        _ => false,
    };

    // A later release may log requests that this one would ignore.
    private static void RequireKnown(string? release)
    {
        static Version? MinorOf(string? text) =>
            Version.TryParse(text?.Split('-', '+')[0], out Version? full) ? new(full.Major, full.Minor) : null;
        if (MinorOf(release) > MinorOf(NodeVersions.Release))
        {
            throw new StandbyException(
                StandbyState.NewerRelease,
                $"the source runs release {release}, but the standby runs {NodeVersions.Release}; upgrade the standby");
        }
    }

    private Replay Open(StandbyRecord held)
    {
        directory.Sweep();
        if (!disk.FileExists(directory.PathOf(held.File)))
            throw new StandbyException(StandbyState.VolumeDamaged, $"{directory.PathOf(held.File)} is missing");
        Replay replay = CreateReplay(held.File);
        replay.Resume(held.Timeline);

        // A promotion trusts the position, so that must lose a lifted seal before the database gets another write.
        replay.Applying = (_, _) =>
        {
            if (_held is { Status.Seal: { } seal } now && seal != replay.Store.Parts.Alarms.Seal)
                Save(now with { Status = now.Status with { Seal = null } });
        };
        return replay;
    }

    private Replay CreateReplay(string file) => new(folder, decoding, disk, directory.PathOf(file))
    {
        Fetching = bytes => DiskSpaceCheck.Require(FreeBytesAt(directory.Root), bytes, directory.Root),
    };

    private void Apply(StandbyRecord held, SealedFile<SegmentHeader> segment)
    {
        (SegmentHeader header, ReplayStore store) = (segment.Header, _replay!.Store);
        store.MergesCompactions = ++_segmentsInARow > BehindSegments && header.Source?.Seal is null;
        ChangeFile(() =>
        {
            if (!store.MergesCompactions)
                store.FinishCompactions();
            if (header.Last > store.Index)
                _replay.Apply(segment, _ => false);
            store.Commit();

            // The first segments can be older than the base, and so is the size in them.
            if (header.Last == store.Index)
                _shrinker.TakeTurn(store, header.Source?.Size ?? default);
        });

        _changedAt = store.Revision == held.Status.Revision ? _changedAt : clock.GetTimestamp();
        held = held with { Segment = header.Sequence, Sha256 = segment.Sha256, Source = header.Source };
        held = held with { Status = held.Status with { AsOf = ArchiveTime.ToTime(header.Marks[^1].Time) } };
        Save(Describe(Compare(held, store.Parts.Kv), store));
    }

    // Uses the wait for the next segment.
    private void CleanUp(StandbyRecord held, ReplayStore store)
    {
        _segmentsInARow = 0;
        ChangeFile(() =>
        {
            store.FinishCompactions();
            _shrinker.TakeTurn(store, held.Source?.Size ?? default);
        });
        long bytes = store.Parts.Backend.FileBytes;
        if (_held is { } now && now.Status.DbSize != bytes)
            Save(now with { Status = now.Status with { DbSize = bytes } });
    }

    private void ChangeFile(Action change)
    {
        try
        {
            change();
        }
        catch
        {
            Dispose(); // The next attempt begins with what the file has.
            throw;
        }
    }

    private StandbyRecord Compare(StandbyRecord held, MvccStore kv)
    {
        if (held.Source?.Hash is not { } theirs || theirs == held.Compared || theirs.Revision > kv.CurrentRevision)
            return held;
        KeyValueHash own = kv.CompactionHashes.LastOrDefault(each => each.Revision == theirs.Revision);
        if (theirs.CompactRevision == kv.CompactRevision)
            _ = kv.HashKv(theirs.Revision == kv.CurrentRevision ? 0 : theirs.Revision, out own);
        if (own with { Hash = theirs.Hash } != theirs)
            return held; // A compaction has come between, so the hashes cover different rows.
        StandbyStatus verified = held.Status with
        {
            VerifiedRevision = own.Revision,
            VerifiedHash = own.Hash,
            VerifiedAt = ArchiveTime.Now(clock),
        };
        return held with
        {
            Compared = theirs,
            IsMismatch = own != theirs,
            Status = own == theirs ? verified : held.Status,
        };
    }

    private StandbyRecord Describe(StandbyRecord held, ReplayStore store) => held with
    {
        Archive = folder.Url,
        Status = held.Status with
        {
            Revision = store.Revision,
            Release = held.Source?.Release,
            Authorities = held.Source?.Authorities,
            Seal = !held.IsMismatch && held.Compared?.Revision == store.Revision ? store.Parts.Alarms.Seal : null,
            DbSize = store.Parts.Backend.FileBytes,
            LacksRoom = FreeBytesAt(directory.Root) < MemberStage.LogBytes,
            IsAuthEnabled = store.Parts.Auth.IsEnabled,
            KvUsers = store.Parts.Auth.RoleNames.Count(IsOfKvUser),
            Rights = RightsOf(held, store),
        },
    };

    private UserRights RightsOf(StandbyRecord held, ReplayStore store)
    {
        AuthStore auth = store.Parts.Auth;
        if (_rights is { } known && (known.File, known.AuthRevision) == (held.File, auth.Revision))
            return known.Value;
        var rights = UserRights.Of(auth.RoleNames.Where(IsOfKvUser)
            .Select(role => KeyValuePair.Create(role[UserRights.RolePrefix.Length..], PermissionsOf(role))));
        _rights = (held.File, auth.Revision, rights);
        return rights;

        IEnumerable<Permission> PermissionsOf(string name) =>
            auth.TryGetRole(name, out Role? role) ? role.KeyPermission : [];
    }

    private static bool IsOfKvUser(string role) => role.StartsWith(UserRights.RolePrefix, StringComparison.Ordinal);

    private void Save(StandbyRecord record)
    {
        directory.Save(record);
        _held = record;
    }
}
