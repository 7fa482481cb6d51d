using Kv.Files.Pages;
using Kv.Server.Pacing;
using Kv.Store;

namespace Kv.Server.Maintenance;

/// <summary>Drives the steps of a defragmentation while the member serves. Only one call at a time may use it.
/// <para>A run stops where it is when its caller leaves or a slow reader blocks it, and the next call resumes that run.
/// So a large file shrinks even if every single call times out. But a resumed run does not return to the pages that it
/// has passed. If a compaction has emptied some of them meanwhile, a complete new run therefore follows.</para>
/// </summary>
internal sealed class OnlineDefragmentation(StoreParts store, UpkeepPacer pacer)
{
    // Small enough that one step delays a batch no longer than a normal commit does.
    private const int PagesPerStep = 256;

    private static readonly TimeSpan ReadersPause = TimeSpan.FromMilliseconds(20);

    // The file cannot shrink while readers pin its pages. The wait is limited, so that a slow client cannot block the
    // call for good.
    private static readonly TimeSpan ReadersTimeout = TimeSpan.FromSeconds(10);

    // The last compaction that had finished when the unfinished run began. Null if no run is unfinished.
    private long? _compactedBeforeRun;

    /// <summary>Frees the space of all compactions that have finished before this call.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        UpkeepPace pace = pacer.Begin(() => store.Backend.FileBytes);
        long compacted = store.Kv.FinishedCompactRevision;
        bool isOutdatedRunPending = _compactedBeforeRun is { } earlier && earlier != compacted;
        if (isOutdatedRunPending && !await TryFinishRunAsync(pace, cancellationToken))
            return;

        _compactedBeforeRun = compacted;
        await TryFinishRunAsync(pace, cancellationToken);
    }

    // Returns false if readers have blocked the run for too long.
    private async Task<bool> TryFinishRunAsync(UpkeepPace pace, CancellationToken cancellationToken)
    {
        long lastProgressAt = pacer.Time.GetTimestamp();
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            DefragmentationProgress progress = await StepAsync();
            if (progress == DefragmentationProgress.Done)
            {
                _compactedBeforeRun = null;
                return true;
            }

            bool isBlocked = progress == DefragmentationProgress.WaitingForReaders;
            if (!isBlocked)
                lastProgressAt = pacer.Time.GetTimestamp();
            else if (pacer.Time.GetElapsedTime(lastProgressAt) > ReadersTimeout)
                return false;

            TimeSpan rest = isBlocked ? ReadersPause : pace.EndStep();
            if (rest > TimeSpan.Zero)
            {
                await Task.Delay(rest, pacer.Time, cancellationToken);
                pace.Resume();
            }
        }
    }

    private Task<DefragmentationProgress> StepAsync()
    {
        var done =
            new TaskCompletionSource<DefragmentationProgress>(TaskCreationOptions.RunContinuationsAsynchronously);
        store.Backend.ShrinkFile(PagesPerStep, step => done.SetResult(step.Progress));
        return done.Task;
    }
}
