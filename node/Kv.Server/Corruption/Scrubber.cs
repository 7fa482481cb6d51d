using System.Diagnostics.CodeAnalysis;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Replication;
using Kv.Server.Maintenance;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Server.Opening;
using Kv.Store;

namespace Kv.Server.Corruption;

/// <summary>Continuously reads the database file and the WAL back from the disk, at a low rate, to find damage. Damage
/// to the database is reported as a fault, which begins the repair. A damaged WAL or a deleted database file harms only
/// the next start, so it is logged, and the member keeps running.</summary>
/// <param name="checkTime">The target duration of one pass over the database or the WAL.</param>
internal sealed class Scrubber(
    OpenedMember member, IDisk disk, ILog wal, TimeSpan checkTime, TimeProvider time, NodeDiagnostics diagnostics)
{
    // 32 pages a second, which the smallest cloud disk does not notice.
    private const double BytesPerSecondMin = 128 * 1024;

    // A pass reads more than the bytes in use, because each step also reads the branch pages above its leaves.
    private const double Margin = 1.25;

    private static readonly long SegmentBytes = new LogOptions().SegmentBytes;
    private static readonly TimeSpan RestMax = TimeSpan.FromMinutes(1);

    private readonly DataCheckMetrics _metrics = diagnostics.Metrics.DataChecks;

    public async Task RunAsync(Action<string, Exception> onFault, CancellationToken stop)
    {
        // The reads block, so they stay out of the thread pool.
        using var lane = new ThreadLane("scrub", onFault);
        await BackgroundLoops.RunAsync(
            onFault,
            RepeatAsync(() => CheckDatabaseAsync(lane, stop), stop),
            RepeatAsync(() => CheckLogAsync(lane, stop), stop));
    }

    private async Task RepeatAsync(Func<Task> pass, CancellationToken stop)
    {
        while (true)
        {
            await Task.Delay(checkTime < RestMax ? checkTime : RestMax, time, stop);
            try
            {
                await pass();
            }
            catch (IOException fault)
            {
                CorruptionLog.SkippedScrub(diagnostics.Log, fault.Message);
            }
        }
    }

    private async Task CheckDatabaseAsync(ILane lane, CancellationToken stop)
    {
        var pace = new Pace(member.Store.Backend.InUseBytes, checkTime, time);
        for (bool isLast = false; !isLast;)
        {
            // The step must run even if the node stops, because it holds the file open.
            ScrubStep step = await AskAsync<ScrubStep>(member.Store.Backend.TakeScrubStep);
            isLast = step.IsLast;
            await pace.AfterAsync(await RunOnAsync(lane, () => Run(step)), stop);
        }

        Backend backend = member.Store.Backend;
        bool isThere = await AskAsync<bool>(ready => member.Lanes.Apply.Post(() => ready(backend.IsAtPath)));
        _metrics.DatabaseDamaged.Set(!isThere);
        if (isThere)
            DataCheckMetrics.SetToNow(_metrics.Database, time);
        else
            Report($"{backend.Path} has been deleted or replaced", "restart this member if it has peers");
    }

    private long Run(ScrubStep step)
    {
        try
        {
            return step.Run();
        }
        catch (CorruptDataException damage) when (damage.Finding == PageFile.WrongRows)
        {
            member.Store.Kv.CheckEachRow(); // throws a finding with the key, if it finds the row
            throw;
        }
    }

    private async Task CheckLogAsync(ILane lane, CancellationToken stop)
    {
        LogPosition end = await AskAsync<LogPosition>(ready => wal.Post(writer => ready(writer.SyncedEnd)))
            .WaitAsync(stop);
        try
        {
            LogScrub scrub = await RunOnAsync(lane, () => new LogScrub(disk, end));
            var pace = new Pace(((scrub.SegmentCount - 1) * SegmentBytes) + end.Offset, checkTime, time);
            while (!scrub.IsComplete)
                await pace.AfterAsync(await RunOnAsync(lane, scrub.Step), stop);
            _metrics.LogDamaged.Set(false);
            DataCheckMetrics.SetToNow(_metrics.Log, time);
        }
        catch (CorruptDataException damage)
        {
            _metrics.LogDamaged.Set(true);
            Report(damage.Message, Remedy.ReplaceMember);
        }
    }

    private void Report(string finding, string remedy) =>
        CorruptionLog.DamagedFile(diagnostics.Log, finding, $"take a snapshot now, then {remedy}");

    private static Task<T> AskAsync<T>(Action<Action<T>> ask)
    {
        var answer = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        ask(answer.SetResult);
        return answer.Task;
    }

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
