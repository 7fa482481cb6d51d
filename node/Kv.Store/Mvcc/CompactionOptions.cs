namespace Kv.Store;

/// <summary>How compactions are carried out.</summary>
public sealed record CompactionOptions
{
    public static CompactionOptions Default { get; } = new();

    /// <summary>The approximate number of rows per step. Other work can run between steps. The default is etcd's.
    /// </summary>
    public int StepRows { get; init; } = 1000;

    /// <summary>The pause after a commit that rewrote many pages, if clients have written since the compaction began.
    /// It is shorter if the commit covered fewer than <see cref="StepRows"/> rows, so that the pauses never add up to
    /// more than etcd's.</summary>
    public TimeSpan SleepInterval { get; init; }

    /// <summary>Blocks the compaction thread for the given time.</summary>
    public Action<TimeSpan>? Sleep { get; init; }

    public ICompactionObserver? Observer { get; init; }
}
