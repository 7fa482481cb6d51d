namespace Kv.Store;

/// <summary>How compactions are carried out.</summary>
public sealed record CompactionOptions
{
    public static CompactionOptions Default { get; } = new();

    /// <summary>The approximate number of rows per step. Other work can run between steps. The default is etcd's.
    /// </summary>
    public int StepRows { get; init; } = 1000;

    public ICompactionObserver? Observer { get; init; }

    /// <summary>If this is null, compactions never rest.</summary>
    public ICompactionPace? Pace { get; init; }
}
