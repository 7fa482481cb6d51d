using Kv.Server.Heap;
using Kv.Store;

namespace Kv.Server.Pacing;

/// <summary>Spreads a member's compactions over time, by the rules of <see cref="UpkeepPace"/>. A compaction has two
/// further reasons to hurry: another compaction waits for it, or writes would soon be refused because of the history
/// that is still in the key index.</summary>
/// <param name="readUsedBytes">Returns the size of the database without its free pages, but with the changes that
/// wait for their commit.</param>
internal sealed class CompactionPace(UpkeepPacer pacer, Func<long> readUsedBytes, IHeap heap) : ICompactionPace
{
    private UpkeepPace _pace = pacer.Begin(readUsedBytes);

    /// <summary>Returns whether the history of a prefix is near its own quota.</summary>
    public Func<bool> IsPrefixQuotaNear { get; set; } = static () => false;

    /// <summary>Returns whether the member would start another compaction if this one had ended.</summary>
    public Func<bool> IsAnotherDue { get; set; } = static () => false;

    public void OnStarting() => _pace = pacer.Begin(readUsedBytes);

    public void Rest(CompactionStage stage, bool isAnotherWaiting, Action resume)
    {
        UpkeepPace pace = _pace;
        TimeSpan rest = pace.EndStep(
            () => isAnotherWaiting || IsAnotherDue() || (stage == CompactionStage.Index && IsIndexTooLarge()));
        if (rest == TimeSpan.Zero)
            resume();
        else
            _ = ResumeAfterAsync(pace, rest, resume);
    }

    private bool IsIndexTooLarge() => heap.UsedBytes > heap.LimitBytes / 2 || IsPrefixQuotaNear();

    // A timer leaves the compaction thread free, so that a member that stops need not wait for the rest to end.
    private async Task ResumeAfterAsync(UpkeepPace pace, TimeSpan rest, Action resume)
    {
        await Task.Delay(rest, pacer.Time);
        pace.Resume();
        resume();
    }
}
