using Kv.Raft;

namespace Kv.Replication;

/// <summary>The replica's interface to the store. It applies batches of committed entries in order, completes their
/// proposals and reports each batch with <see cref="ReplicaEvent.Applied"/>.</summary>
public interface IStateMachine
{
    /// <summary>The requests that were forwarded to the leader and wait for their entries to be applied.</summary>
    ForwardedRequests Forwarded { get; }

    /// <summary>Applies a batch's entries or installs its snapshot. The snapshot must already be recorded in the WAL.
    /// </summary>
    void Apply(RaftBatch batch);

    /// <summary>Prepares a snapshot for a follower in the background, and passes it to <paramref name="ready"/> on any
    /// thread. Reports a failure with <see cref="ReplicaEvent.SnapshotSent"/>.</summary>
    void TakeSnapshot(Message request, Action<OutgoingSnapshot> ready);

    /// <summary>Runs time-based work. <paramref name="now"/> is measured from an arbitrary origin.</summary>
    void Tick(TimeSpan now);
}
