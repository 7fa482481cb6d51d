namespace Kv.Files.Pages;

/// <summary>Defragments the file while it is in use. Each round walks the whole tree in small steps. The first round
/// repacks sparse leaves, and later rounds move the pages beyond the target length. Vacated pages become free after two
/// commits, once older readers have ended. The high water mark then drops, and the file is truncated when both meta
/// pages record it.
/// <para>A multi-page node needs consecutive free pages, and an aged file has few of those. A sweep then clears one
/// stretch of the file after another. The nodes of each move into the gap behind it, which gathers the free pages.
/// </para>
/// <code>
/// |a|.|BB|.|CC|.|DD|       no node fits a free page
/// |a|......|CC|.|DD|BB|    the first stretch is cleared, to the end if necessary
/// |a|CC|........|DD|BB|
/// |a|CC|DD|BB|             the file is truncated
/// </code></summary>
internal sealed class Defragmenter(PageFile file)
{
    // A file in use needs some free pages to write to.
    private const long SlackMin = 16;
    private const long SlackPart = 64;
    private const int EndRoundsMax = 4;

    // A sweep rewrites the file, so it must gain this much.
    private const ulong SweepGainMin = 32;
    private const ulong SweepGainPart = 32;

    // The second one takes what was deleted behind the first.
    private const int SweepsMax = 2;

    // Each stretch costs a walk of the branches.
    private const ulong StretchPagesMin = 16;
    private const ulong StretchPagesMax = 4096;

    private Phase _phase = Phase.Idle;
    private DefragmentationZone _zone;
    private readonly HashSet<byte[]> _nesting = [with(KeyComparer.Instance)];
    private List<byte[]> _resume = [];
    private ulong _roundEnd; // ID of the last commit when the round ended
    private ulong _sweepEnd;
    private int _sweeps;
    private int _endRounds; // since the last sweep

    private enum Phase
    {
        Idle,
        Moving,
        Settling,
        Finishing,
    }

    private FreePages Free => file.Pool.Free;

    private ulong HighWater => file.Current.Meta.HighWater;

    public DefragmentationStep Step(int pagesMax)
    {
        switch (_phase)
        {
            case Phase.Idle:
                _nesting.Clear();
                (_sweeps, _endRounds) = (0, 0);
                StartRound(DefragmentationZone.Thin);
                return Going(0);
            case Phase.Moving:
                return Going(Move(pagesMax));
            case Phase.Settling:
                return Settle();
            default:
                return Finish();
        }
    }

    private void ChooseRound()
    {
        ulong target = WantedEnd();
        Free.ClearExcludedRange();
        bool isSweeping = _zone.Goal == DefragmentationGoal.ClearStretch && _zone.To < Math.Min(_sweepEnd, HighWater);
        bool isFarOff = HighWater > target + Math.Max(SweepGainMin, target / SweepGainPart);
        if (HighWater <= target || _endRounds == EndRoundsMax)
        {
            _phase = Phase.Finishing;
        }
        else if (isSweeping)
        {
            StartStretch(_zone.To);
        }
        else if (isFarOff && _endRounds > 0 && _sweeps < SweepsMax)
        {
            _sweeps++;
            (_sweepEnd, _endRounds) = (HighWater, 0);
            StartStretch(Free.EndOfDensePart(freeMax: (long)target / SlackPart / 2));
        }
        else
        {
            _endRounds++;
            StartRound(DefragmentationZone.End(target));
        }
    }

    private void StartStretch(ulong from)
    {
        from = Math.Clamp(from, PageLayout.FirstDataPage, HighWater);
        while (Free.Contains(new PageId(from)))
            from++;

        // A stretch that is longer than the gap behind it would grow the file, which may be at its quota.
        ulong gap = 0;
        while (gap < StretchPagesMax && Free.Contains(new PageId(from - gap - 1)))
            gap++;
        ulong to = Math.Min(HighWater, from + Math.Max(gap, StretchPagesMin));
        Free.ExcludeRange(from, to);
        ReadAhead.Load(file.Current, (long)from, (long)(to - from));
        StartRound(DefragmentationZone.Stretch(new PageId(from), new PageId(to)));
    }

    private void StartRound(DefragmentationZone zone)
    {
        _zone = zone;
        _resume = [];
        _phase = Phase.Moving;
    }

    private int Move(int pagesMax)
    {
        using var transaction = file.BeginDefragmentation();
        var walk = new DefragmentationWalk(transaction, _zone, pagesMax, _nesting);
        var resume = walk.Run(_resume);
        if (walk.MovedPages > 0)
            transaction.Commit();

        _resume = resume ?? [];
        if (resume is null)
        {
            _roundEnd = file.Current.Id;
            _phase = Phase.Settling;
        }

        return walk.MovedPages;
    }

    private DefragmentationStep Settle()
    {
        using var transaction = file.BeginDefragmentation();

        // The pages that the round vacated are free once no earlier state is pinned.
        bool isSettled = file.Pool.States[0].Id >= _roundEnd;
        bool canSink = Free.Contains(new PageId(HighWater - 1));
        if (canSink || (!isSettled && !HasOldReaders()))
        {
            transaction.Commit();
            return Going(0);
        }

        if (!isSettled)
            return new DefragmentationStep(DefragmentationProgress.WaitingForReaders, 0, file.FileBytes);

        ChooseRound();
        return Going(0);
    }

    private DefragmentationStep Finish()
    {
        // The older meta page must not refer to pages beyond the new end either.
        var states = file.Pool.States;
        if (states.Count > 1 && states[^2].Meta.HighWater > HighWater)
        {
            using var transaction = file.BeginDefragmentation();
            transaction.Commit();
            return Going(0);
        }

        file.Pool.Reclaim();
        bool isFreed = file.Pool.States.All(state => state.Meta.HighWater <= HighWater);
        if (!file.ShrinkToFit())
            return Going(0);
        _phase = Phase.Idle;
        var progress = isFreed ? DefragmentationProgress.Done : DefragmentationProgress.WaitingForReaders;
        return new DefragmentationStep(progress, 0, file.FileBytes);
    }

    /// <summary>The target length in pages: the pages in use plus some slack.</summary>
    private ulong WantedEnd()
    {
        file.Pool.Reclaim();
        long used = (long)HighWater - Free.Count - file.Pool.WaitingCount;
        return (ulong)(used + Math.Max(SlackMin, used / SlackPart));
    }

    // The last two states are always pinned for the meta pages, so they do not indicate readers.
    private bool HasOldReaders() => file.Pool.States.Count > 2 && file.Pool.States[0].Id < _roundEnd;

    private DefragmentationStep Going(int moved) => new(DefragmentationProgress.Going, moved, file.FileBytes);
}
