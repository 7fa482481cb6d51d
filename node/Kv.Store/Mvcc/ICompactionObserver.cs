namespace Kv.Store;

/// <summary>Observes compactions for metrics and logs. It runs on the compaction thread and must not block.</summary>
public interface ICompactionObserver
{
    void OnStarting(long revision);

    /// <summary>Called when a step has taken the index lock, for which all reads and writes then wait.</summary>
    void OnIndexLocked();

    void OnIndexUnlocked();

    /// <summary>Called after the key index has been compacted, before the rows are deleted.</summary>
    void OnIndexCompacted();

    /// <summary>Called before each step that loads rows for deletion.</summary>
    void OnStepping();

    void OnStepped();

    /// <summary>Called before <see cref="OnFinished"/> if some of the deleted rows were damaged.</summary>
    void OnDamageDeleted(long revision);

    /// <summary>Called when all compacted rows have been deleted from the database file.</summary>
    /// <param name="rows">The number of rows deleted.</param>
    /// <param name="hash">The hash of the rows before the compaction; 0 if it was not computed.</param>
    void OnFinished(long revision, long rows, uint hash);
}
