namespace Kv.Backup;

/// <summary>Defragments a standby's file when it is larger than its source's. It works in short turns, so that the
/// replay goes on meanwhile.</summary>
internal sealed class StandbyShrinker(TimeProvider clock)
{
    private const int RetryPart = 32;

    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(2);

    private bool _isShrinking;

    // The highest values since a defragmentation missed its goal. Another is useless until one of them falls.
    private (long InUse, long Goal)? _missed;

    public void TakeTurn(ReplayStore store, SourceSize source)
    {
        if (!_isShrinking && IsDue(store, source))
        {
            store.FinishCompactions();
            _isShrinking = true;
        }

        for (long start = clock.GetTimestamp(); _isShrinking && clock.GetElapsedTime(start) < Turn;)
        {
            _isShrinking = store.ShrinkSome();
            _missed = FindExcess(store, source);
        }
    }

    /// <returns>Null if the file is small enough.</returns>
    private static (long InUse, long Goal)? FindExcess(ReplayStore store, SourceSize source)
    {
        long inUse = store.Parts.Backend.InUseBytes;
        long goal = source.StandbyBytesMax(inUse);
        return store.Parts.Backend.FileBytes > goal ? (inUse, goal) : null;
    }

    private static bool HasFallen(long before, long now) => now < before - (before / RetryPart);

    private bool IsDue(ReplayStore store, SourceSize source)
    {
        if (FindExcess(store, source) is not { } now)
        {
            _missed = null;
            return false;
        }

        if (_missed is not { } before)
            return true;
        _missed = (Math.Max(before.InUse, now.InUse), Math.Max(before.Goal, now.Goal));
        return HasFallen(before.InUse, now.InUse) || HasFallen(before.Goal, now.Goal);
    }
}
