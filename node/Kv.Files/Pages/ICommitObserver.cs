namespace Kv.Files.Pages;

/// <summary>Observes the phases of a commit, for metrics. Called synchronously on the committing thread.
/// Defragmentation commits are not reported.</summary>
public interface ICommitObserver
{
    void OnCommitting();

    /// <summary>Called for each tree before its undersized nodes are merged.</summary>
    void OnRebalancing();

    void OnRebalanced();

    /// <summary>Called when all pages have been built in memory, before they are written.</summary>
    void OnLaidOut();

    /// <summary>Called when the commit is durable.</summary>
    void OnCommitted();
}
