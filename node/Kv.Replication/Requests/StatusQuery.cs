using Kv.Raft;

namespace Kv.Replication;

/// <summary>A request for a consistent copy of Raft's status, including each member's progress on a leader. For values
/// that are needed often, use <see cref="ReplicaView"/>.</summary>
public sealed class StatusQuery
{
    private readonly TaskCompletionSource<RaftStatus> _done =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<RaftStatus> Done => _done.Task;

    internal void Answer(RaftStatus status) => _done.TrySetResult(status);
}
