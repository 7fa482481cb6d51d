using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>A proposed membership change, with a task for its result.</summary>
public sealed class ConfProposal(ConfChange change)
{
    private readonly TaskCompletionSource<KvError> _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ConfChange Change { get; } = change;

    public Task<KvError> Done => _done.Task;

    internal void Finish(KvError error) => _done.TrySetResult(error);
}
