using Kv.Primitives;
using static Kv.Backup.ArchiverStep;

namespace Kv.Backup;

/// <summary>Runs an archiver's jobs side by side, and repeats what fails: storing the log, renewing the holds,
/// the upkeep, looking for a mark, listing the timelines, and logging delays.</summary>
public sealed class ArchiveRunner : IAsyncDisposable
{
    /// <summary>How long a stop waits for entries to be stored. The process has 15 seconds in all.</summary>
    private static readonly TimeSpan FlushLimit = TimeSpan.FromSeconds(10);

    /// <summary>How long a stop waits for work that holds no entries, such as storing the latest time.</summary>
    private static readonly TimeSpan TidyLimit = TimeSpan.FromSeconds(1.5);

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(250);

    private readonly string _url;
    private readonly ArchiverOptions _options;
    private readonly LogArchiver _archiver;
    private readonly MarkWatcher _marks;
    private readonly ArchiveUpkeep _upkeep;
    private readonly TimelineList _timelines;
    private volatile RetriedFailure? _failure;
    private volatile string? _upkeepProblem;
    private volatile string? _markProblem;

    public ArchiveRunner(ArchiveFolder folder, IArchiveSource source, ArchiverOptions options)
    {
        _url = folder.Url;
        _options = options;
        _archiver = new LogArchiver(folder, source, options);
        _marks = new MarkWatcher(folder, options);
        _upkeep = new ArchiveUpkeep(_archiver, _marks, folder, source, options);
        _timelines = new TimelineList(folder);
    }

    /// <summary>If set, the run fails once archiving has failed for this long. A supervisor such as the kubelet then
    /// restarts the process, which picks up the current credentials.</summary>
    public TimeSpan? FailureLimit { get; init; }

    /// <summary>Thread-safe.</summary>
    public ArchiveStatus Status
    {
        get
        {
            ArchiveProgress? progress = _archiver.Progress;
            var stored = ArchiveStatus.Of(progress, _marks, _timelines);

            // An open timeline is written only now and then, so there a failure counts until a write succeeds.
            RetriedFailure? failure = _failure;
            if (progress is null && failure?.IsOutdated == true)
                failure = null;
            string? upkeepProblem = _upkeepProblem ?? stored.UpkeepProblem ?? _markProblem ?? _upkeep.RetentionProblem;
            return stored with
            {
                Problem = failure?.Cause ?? _archiver.Delay,
                UpkeepProblem = upkeepProblem,
                RetentionStall = _upkeep.RetentionStall,
                ClockProblem = _archiver.ClockProblem,
                HasWritten = progress is null ? null : _archiver.HasWritten,
            };
        }
    }

    /// <summary>Runs until it is cancelled, and then tries to store the entries that it has already read.</summary>
    /// <param name="beside">An additional job that runs and stops with the others, such as the status server.</param>
    public async Task RunAsync(Func<CancellationToken, Task>? beside, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task archiving = ArchiveAsync(stop.Token);
        Task[] jobs =
        [
            archiving, HoldAsync(stop.Token), KeepUpAsync(stop.Token), LookForMarkAsync(stop.Token),
            ListAsync(stop.Token), WatchAsync(stop.Token), .. beside is null ? [] : new[] { beside(stop.Token) },
        ];
        Task first = await Task.WhenAny(jobs);
        await stop.CancelAsync();
        if (!cancellationToken.IsCancellationRequested)
        {
            await Task.WhenAll(jobs).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await first;
        }

        // The last write must not wait for the other jobs. Aborting the upload of a base can take minutes.
        try
        {
            await FlushAsync(archiving);
        }
        finally
        {
            var others = Task.WhenAll(jobs);
            await others.WaitAsync(TidyLimit, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        // Without a timeline there was nothing to flush, but the archive may lack any number of writes.
        if (_archiver.Progress is null)
        {
            throw new CommandFailedException(
                $"nothing was archived in {_url}: {Status.Problem ?? "the archiver was stopped while it started"}");
        }
    }

    public ValueTask DisposeAsync() => _archiver.DisposeAsync();

    private async Task FlushAsync(Task archiving)
    {
        using var limit = new CancellationTokenSource(FlushLimit);
        await archiving.WaitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool hasNews = _archiver.HasNews;
        if (!hasNews)
            limit.CancelAfter(TidyLimit);
        try
        {
            // A write to a hung volume blocks its thread.
            await Task.Run(() => _archiver.FlushAsync(limit.Token), limit.Token).WaitAsync(limit.Token);
        }
        catch (Exception fault) when (IsExpected(fault) || fault is OperationCanceledException)
        {
            if (!hasNews)
                return;
            string cause =
                limit.IsCancellationRequested ? $"no answer within {GoDuration.Format(FlushLimit)}" : fault.Message;
            throw new CommandFailedException(
                $"{_url} may lack the writes after revision {_archiver.Progress?.End.Mark.Revision} until an archiver "
                + $"runs again, because the last write failed: {cause}");
        }
    }

    private async Task ArchiveAsync(CancellationToken cancellationToken)
    {
        (long? failingSince, TimeSpan pause) = (null, FirstPause);
        while (true)
        {
            LogEnd? before = _archiver.Progress?.End;
            long attemptedAt = _options.Clock.GetTimestamp();
            if (await TryAsync(_archiver.StepAsync, cancellationToken) is not { } problem)
            {
                if (failingSince is null || _archiver.Progress?.End.Sha256 == before?.Sha256)
                    continue;
                _options.Log("archiving again");
                (_failure, failingSince, pause) = (null, null, FirstPause);
                continue;
            }

            if (problem != _failure?.Cause)
                _options.Log($"cannot archive: {problem}");
            _failure = new RetriedFailure(problem, attemptedAt, _options.Clock);
            failingSince ??= _options.Clock.GetTimestamp();
            if (_options.Clock.GetElapsedTime(failingSince.Value) > FailureLimit)
                throw new CommandFailedException(problem);
            await Task.Delay(pause, _options.Clock, cancellationToken);
            pause = new[] { pause * 2, _options.Interval / 2, TimeSpan.FromSeconds(5) }.Min();
        }
    }

    // Failed renewals are ignored here. If the members stay unreachable, ArchiveAsync fails too and reports the cause.
    private async Task HoldAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(5), _options.Clock);
        while (await timer.WaitForNextTickAsync(cancellationToken))
            await TryAsync(_archiver.RenewHoldsAsync, cancellationToken);
    }

    // Logs delays and clock skew. This is a separate job, because a step that hangs cannot log its own delay.
    private async Task WatchAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1), _options.Clock);
        (string? Delay, string? Clocks) logged = default;
        while (await timer.WaitForNextTickAsync(cancellationToken))
        {
            (string? delay, string? clocks) = (_archiver.Delay, _archiver.ClockProblem);
            if (delay is not null && delay != logged.Delay)
                _options.Log(delay);
            if ((clocks is null) != (logged.Clocks is null))
                _options.Log(clocks is null ? "the clocks agree again" : $"the clocks differ: {clocks}");
            logged = (delay, clocks);
        }
    }

    private async Task KeepUpAsync(CancellationToken cancellationToken)
    {
        for (TimeSpan pause = _options.Interval; ;)
        {
            await Task.Delay(pause, _options.Clock, cancellationToken);
            _upkeepProblem = await TryAsync(_upkeep.StepAsync, cancellationToken);
            if (_upkeepProblem is { } problem)
                _options.Log($"cannot take or check a base: {problem}");

            // Back off after a failure, because each attempt may make a member send its whole database.
            pause = _upkeepProblem is null ? _options.Interval : new[] { pause * 2, TimeSpan.FromMinutes(30) }.Min();
        }
    }

    // This is a separate job, because taking a base can hold up the upkeep for minutes.
    private async Task LookForMarkAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(_marks.Pause, _options.Clock);
        do
        {
            string? problem = await TryAsync(token => _marks.StepAsync(_archiver.Progress, token), cancellationToken);
            if (problem is not null && problem != _markProblem)
                _options.Log($"cannot tell whether a standby has replaced this cluster: {problem}");
            _markProblem = problem;
        }
        while (await timer.WaitForNextTickAsync(cancellationToken));
    }

    private async Task ListAsync(CancellationToken cancellationToken)
    {
        for (TimeSpan pause = FirstPause; ;)
        {
            string? problem = await TryAsync(
                token => _timelines.StepAsync(_archiver.Progress, _upkeep.TrimCount, token), cancellationToken);
            if (problem is not null)
                _options.Log($"cannot list the timelines: {problem}");
            pause = problem is null ? TimeSpan.FromSeconds(1) : new[] { pause * 4, TimeSpan.FromMinutes(5) }.Min();
            await Task.Delay(pause, _options.Clock, cancellationToken);
        }
    }
}
