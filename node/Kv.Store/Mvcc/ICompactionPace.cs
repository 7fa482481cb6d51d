namespace Kv.Store;

/// <summary>The two parts of a compaction, which free different resources.</summary>
public enum CompactionStage
{
    /// <summary>Old revisions are dropped from the key index, which frees memory.</summary>
    Index,

    /// <summary>The rows of those revisions are deleted from the database file, which frees pages.</summary>
    Rows,
}

/// <summary>Decides how long a compaction rests between its steps. The store has no clock, so the server supplies
/// this. All methods are called on the compaction thread.</summary>
public interface ICompactionPace
{
    /// <summary>Called before the first step of each compaction.</summary>
    void OnStarting();

    /// <summary>Called after a step. It must call <paramref name="resume"/> once, on any thread, when the next step
    /// may begin.</summary>
    /// <param name="isAnotherWaiting">Whether a later compaction waits for this one to end.</param>
    void Rest(CompactionStage stage, bool isAnotherWaiting, Action resume);
}
