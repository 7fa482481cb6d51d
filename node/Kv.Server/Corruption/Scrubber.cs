using System.Diagnostics.CodeAnalysis;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Replication;
using Kv.Server.Maintenance;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Server.Opening;
using Kv.Server.Pacing;
using Kv.Store;

namespace Kv.Server.Corruption;

/// <summary>Periodically reads the database file and the WAL back from the disk, at a low rate, to find damage. Damage
/// to the database is reported as a fault, which begins the repair. A damaged WAL is written again. A deleted
/// database file harms only the next start, so it is logged, and the member keeps running.</summary>
/// <param name="checkTime">The time in which the database and the WAL are each read once.</param>
internal sealed class Scrubber(
    OpenedMember member, IDisk disk, LogLane wal, TimeSpan checkTime, TimeProvider time, NodeDiagnostics diagnostics)
{
    // 32 pages a second, which the smallest cloud disk does not notice.
    private const double BytesPerSecondMin = 128 * 1024;

    // A pass reads more than the file's size, because it reads the start of a very large page twice.
    private const double Margin = 1.25;

    private static readonly long SegmentBytes = new LogOptions().SegmentBytes;

    private readonly DataCheckMetrics _metrics = diagnostics.Metrics.DataChecks;
    private int _damagedPasses; // of the WAL, in a row
    private long _compactedAtPass;

    public async Task RunAsync(Action<string, Exception> onFault, CancellationToken stop)
    {
        // The reads block, so they stay out of the thread pool.
        using var lane = new ThreadLane("scrub", onFault);
        var schedule =
            new ScrubSchedule(checkTime, time, fault => CorruptionLog.SkippedScrub(diagnostics.Log, fault.Message));
        await BackgroundLoops.RunAsync(
            onFault,
            schedule.RunAsync(() => CheckDatabaseAsync(lane, stop), () => MayDatabaseWaitAsync().WaitAsync(stop), stop),
            schedule.RunAsync(() => CheckLogAsync(lane, stop), () => HasSegmentsAsync().WaitAsync(stop), stop));
    }

    // etcd reads every row when it compacts. Our compactions do not, so a slow pass begins when one has finished.
    private async Task<bool> MayDatabaseWaitAsync() =>
        member.Store.Kv.FinishedCompactRevision == _compactedAtPass && await HasDatabaseAsync();

    private Task<bool> HasDatabaseAsync() =>
        AskAsync<bool>(ready => member.Lanes.Apply.Post(() => ready(member.Store.Backend.IsAtPath)));

    private async Task<bool> HasSegmentsAsync()
    {
        try
        {
            await CheckSegmentsAsync();
            return true;
        }
        catch (CorruptDataException)
        {
            return false;
        }
    }

    private async Task<bool> CheckDatabaseAsync(ILane lane, CancellationToken stop)
    {
        _compactedAtPass = member.Store.Kv.FinishedCompactRevision;
        var pace = new Pace(member.Store.Backend.FileBytes, checkTime, time);
        for (bool isLast = false; !isLast;)
        {
            // The step must run even if the node stops, because it holds the file open.
            ScrubStep step = await AskAsync<ScrubStep>(member.Store.Backend.TakeScrubStep);
            step.Cancellation = stop;
            step.OnSurveyProgress = step.IsSurvey ? CreateSurveyRest(stop) : null;
            isLast = step.IsLast;
            await pace.AfterAsync(await RunAsync(lane, step, stop), stop);
        }

        Backend backend = member.Store.Backend;
        NoteReads(_metrics.DatabaseCached, backend.HasOnlyCachedReads, backend.Path);
        bool isThere = await HasDatabaseAsync();
        _metrics.DatabaseDamaged.Set(!isThere);
        if (isThere)
            DataCheckMetrics.SetToNow(_metrics.Database, time);
        else
            Report($"{backend.Path} has been deleted or replaced", "restart this member if it has peers");
        return isThere;
    }

    // The first step of a pass reads all branch pages, so the limit on the rate between steps does not slow it down.
    // That step runs on a thread of its own, which may block. But it keeps freed pages from being reused, so it must
    // not rest while a defragmentation waits for those pages, or when the growth of the file nears the quota.
    private Action CreateSurveyRest(CancellationToken stop)
    {
        UpkeepPace pace = member.Pacer.Begin(() => member.Store.Backend.FileBytes);
        return () =>
        {
            TimeSpan rest = pace.EndStep(isUrgent: () => member.Pacer.IsAnyCallerWaiting);
            if (rest == TimeSpan.Zero)
                return;
            stop.WaitHandle.WaitOne(rest);
            pace.Resume();
        };
    }

    private async Task<long> RunAsync(ILane lane, ScrubStep step, CancellationToken stop)
    {
        try
        {
            return await RunOnAsync(lane, step.Run);
        }
        catch (CorruptDataException damage) when (RepairProtocol.MayBeInSettings(damage))
        {
            StoreParts store = member.Store;
            await RunOnAsync(lane, () => store.Kv.CheckEachRow(stop)); // throws a finding that names a damaged key
            await AskAsync<bool>(done => member.Lanes.Apply.Post(() => store.RestoreSettings(() => done(true))))
                .WaitAsync(stop);
            await RunOnAsync(lane, () => store.Backend.CheckRows(stop));
            DataCheckMetrics.SetToNow(_metrics.Repaired, time);
            ScrubLog.RestoredRows(diagnostics.Log, damage.Cause);
            return 0;
        }
    }

    private async Task<bool> CheckLogAsync(ILane lane, CancellationToken stop)
    {
        try
        {
            await ReadLogAsync(lane, stop);
            _damagedPasses = 0;
            _metrics.LogDamaged.Set(false);
            DataCheckMetrics.SetToNow(_metrics.Log, time);
            return true;
        }
        catch (CorruptDataException damage)
        {
            _metrics.LogDamaged.Set(true);
            if (await RewriteLogAsync().WaitAsync(stop) is { } failure)
            {
                Report($"{damage.Message}; the WAL was not replaced: {failure}", Remedy.ReplaceMember);
                return false;
            }

            // If an earlier attempt has not helped, the new WAL must pass first.
            _metrics.LogDamaged.Set(_damagedPasses > 1);
            _metrics.LogRewrites.Increment();
            DataCheckMetrics.SetToNow(_metrics.Repaired, time);
            ScrubLog.RewroteLog(diagnostics.Log, damage.Message);
            return false;
        }
    }

    private async Task ReadLogAsync(ILane lane, CancellationToken stop)
    {
        LogPosition end = await CheckSegmentsAsync().WaitAsync(stop);
        LogScrub scrub = await RunOnAsync(lane, () => new LogScrub(disk, end));
        var pace = new Pace(((scrub.SegmentCount - 1) * SegmentBytes) + end.Offset, checkTime, time);
        while (!scrub.IsComplete)
            await pace.AfterAsync(await RunOnAsync(lane, scrub.Step), stop);
        NoteReads(_metrics.LogCached, scrub.HasOnlyCachedReads, member.Files.Log);
        if (await CheckSegmentsAsync().WaitAsync(stop) == end && scrub.HasDataAfterEnd)
            CorruptDataException.Throw(DamagedPart.Segment, end.ToString(), "unexpected data after the end of the WAL");
    }

    // Returns the end of the WAL. Only the log lane can tell a lost segment from one that it has just purged.
    private Task<LogPosition> CheckSegmentsAsync() => AskAsync<Task<LogPosition>>(ready => wal.Post(writer =>
    {
        try
        {
            writer.RequireSegments();
            ready(Task.FromResult(writer.SyncedEnd));
        }
        catch (Exception fault) when (fault is CorruptDataException or IOException)
        {
            ready(Task.FromException<LogPosition>(fault));
        }
    })).Unwrap();

    // Each attempt pauses the member's writes, so they become rare on a disk that keeps failing.
    private Task<string?> RewriteLogAsync()
    {
        const int PassesBetweenMax = 64;
        bool isDue = int.IsPow2(++_damagedPasses) || _damagedPasses % PassesBetweenMax == 0;
        Inbox inbox = wal.Inbox;
        return isDue
            ? AskAsync<string?>(done => member.Lanes.Apply.Post(() => LogRewriter.Begin(member.Store, inbox, done)))
            : Task.FromResult<string?>("the last attempts did not help; will retry");
    }

    private void NoteReads(Gauge gauge, bool areCached, string path)
    {
        if (areCached && gauge.Value == 0)
            ScrubLog.OnlyCachedReads(diagnostics.Log, path);
        gauge.Set(areCached);
    }

    private void Report(string finding, string remedy) =>
        CorruptionLog.DamagedFile(diagnostics.Log, finding, $"take a snapshot now, then {remedy}");

    private static Task<T> AskAsync<T>(Action<Action<T>> ask)
    {
        var answer = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        ask(answer.SetResult);
        return answer.Task;
    }

    private static Task<bool> RunOnAsync(ILane lane, Action work) => RunOnAsync(lane, () =>
    {
        work();
        return true;
    });

    [SuppressMessage("Design", "CA1031", Justification = "The caller gets the exception.")]
    private static Task<T> RunOnAsync<T>(ILane lane, Func<T> work)
    {
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        lane.Post(() =>
        {
            try
            {
                done.SetResult(work());
            }
            catch (Exception fault)
            {
                done.SetException(fault);
            }
        });
        return done.Task;
    }

    /// <summary>Limits the read rate of a pass. After a delay, it catches up by at most one second's worth of reads.
    /// </summary>
    private sealed class Pace(long bytes, TimeSpan checkTime, TimeProvider time)
    {
        private readonly double _rate = Math.Max(BytesPerSecondMin, bytes * Margin / checkTime.TotalSeconds);
        private readonly long _start = time.GetTimestamp();
        private double _dueSeconds;

        public Task AfterAsync(long read, CancellationToken stop)
        {
            double now = time.GetElapsedTime(_start).TotalSeconds;
            _dueSeconds = Math.Max(_dueSeconds, now - 1) + (read / _rate);
            return Task.Delay(TimeSpan.FromSeconds(Math.Max(0, _dueSeconds - now)), time, stop);
        }
    }
}
