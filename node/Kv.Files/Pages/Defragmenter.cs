namespace Kv.Files.Pages;

/// <summary>Defragments the file while it is in use. Each round walks the whole tree in small steps. The first round
/// repacks sparse leaves, and later rounds move the pages beyond the target length. Vacated pages become free after two
/// commits, once older readers have ended. The high water mark then drops, and the file is truncated when both meta
/// pages record it.
/// <para>A multi-page node needs consecutive free pages. If there are none, one round reserves and clears
/// the emptiest range of the file, and the next round moves such nodes into it.</para>
/// <code>
/// 1  |a|.|b|.|c|.|d|.|EEE|      E needs three consecutive pages
/// 2  |a|.|. . . .|d|.|EEE|c|b|  c and b are moved away, to the end if necessary
/// 3  |a|.|EEE|.|d|.|.....|c|b|
/// 4  |a|b|EEE|c|d|              the file is truncated
/// </code></summary>
internal sealed class Defragmenter(PageFile file)
{
    // A file in use needs some free pages to write to.
    private const long SlackMin = 16;
    private const long SlackPart = 64;
    private const int RoundsMax = 100;
    private const int FruitlessRoundsMax = 3;
    private const int StretchPagesMax = 4096;

    private Phase _phase = Phase.Idle;
    private DefragmentationZone _zone;
    private readonly HashSet<byte[]> _nesting = new(KeyComparer.Instance);
    private List<byte[]> _resume = [];
    private ulong _roundEnd; // ID of the last commit when the round ended
    private ulong _lowestEnd;
    private int _rounds;
    private int _fruitlessRounds;
    private int _longestStuck;
    private long _stuckPages;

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
                _rounds = 0;
                _fruitlessRounds = 0;
                _lowestEnd = HighWater;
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
        if (HighWater <= target || _rounds == RoundsMax || _fruitlessRounds > FruitlessRoundsMax)
        {
            _phase = Phase.Finishing;
            return;
        }

        bool isCleared = _zone.Goal == DefragmentationGoal.ClearStretch;
        if (!isCleared && _longestStuck > 0 && TryChooseStretch(target, out var stretch))
        {
            Free.ExcludeRange(stretch.From, stretch.To);
            StartRound(stretch);
        }
        else
        {
            // If a range was just cleared, use it only for multi-page runs.
            StartRound(DefragmentationZone.End(target, runMin: isCleared ? 2 : 1));
        }
    }

    private void StartRound(DefragmentationZone zone)
    {
        _zone = zone;
        _rounds++;
        _resume = [];
        _longestStuck = 0;
        _stuckPages = 0;
        _phase = Phase.Moving;
    }

    private int Move(int pagesMax)
    {
        using var transaction = file.BeginDefragmentation();
        var walk = new DefragmentationWalk(transaction, _zone, pagesMax, _nesting);
        var resume = walk.Run(_resume);
        _longestStuck = Math.Max(_longestStuck, walk.LongestStuck);
        _stuckPages += walk.StuckPages;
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

        bool isFruitful = HighWater < _lowestEnd;
        _fruitlessRounds = isFruitful ? 0 : _fruitlessRounds + 1;
        _lowestEnd = Math.Min(_lowestEnd, HighWater);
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

    private bool TryChooseStretch(ulong target, out DefragmentationZone stretch)
    {
        long width = Math.Clamp(_stuckPages, 2L * _longestStuck, Math.Max(StretchPagesMax, 2L * _longestStuck));
        bool isFound = Free.TryFindEmptiest((int)Math.Min(width, (long)target), target, out var start, out var end);
        stretch = DefragmentationZone.Stretch(start, end);
        return isFound;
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
