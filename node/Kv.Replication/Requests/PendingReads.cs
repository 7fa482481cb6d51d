using Kv.Raft;

namespace Kv.Replication;

/// <summary>Tracks batches of linearizable reads. A batch gets a read index from the leader, then waits until this
/// member has applied it. Only one ReadIndex request is in flight; later batches queue behind it.
/// <para>Request IDs are unique across members, because a leader running etcd 3.6 or older identifies its followers'
/// requests by ID alone.</para></summary>
internal sealed class PendingReads(RequestIds ids, int ticksMax, int retryTicks)
{
    private readonly Queue<ReadBatch> _waiting = new();
    private readonly PriorityQueue<ReadBatch, ulong> _unapplied = new();
    private ReadBatch? _asked;
    private long _now;
    private long _askedAt;

    public void Add(ReadBatch batch, RaftNode raft)
    {
        batch.Deadline = _now + ticksMax;
        _waiting.Enqueue(batch);
        AskNext(raft);
    }

    /// <summary>Handles a ReadIndex response, then sends the request for the next queued batch.</summary>
    public void OnReadState(ReadState state, ulong applied, RaftNode raft)
    {
        if (_asked is not { } batch || batch.Context != state.Context)
            return; // a response to an abandoned request
        _asked = null;
        batch.Index = state.Index;
        if (batch.IsProofOnly || applied >= state.Index)
            batch.Finish(ReadOutcome.Confirmed);
        else
            _unapplied.Enqueue(batch, state.Index);
        AskNext(raft);
    }

    public void OnApplied(ulong applied)
    {
        while (_unapplied.TryPeek(out _, out ulong index) && index <= applied)
            _unapplied.Dequeue().Finish(ReadOutcome.Confirmed);
    }

    /// <summary>Handles a leader change, which may have lost the request in flight. As in etcd, its readers get an
    /// error and retry.</summary>
    public void OnLeader(RaftNode raft)
    {
        _asked?.Finish(ReadOutcome.LeaderChanged);
        _asked = null;
        AskNext(raft);
    }

    public void OnTick(RaftNode raft)
    {
        _now++;
        if (_asked is { } batch && batch.Deadline <= _now)
        {
            batch.Finish(ReadOutcome.TimedOut);
            _asked = null;
        }
        else if (_asked is not null && _now - _askedAt >= retryTicks)
        {
            Ask(raft, _asked);
        }

        AskNext(raft);
        while (_unapplied.TryPeek(out ReadBatch? late, out _) && late.Deadline <= _now)
            _unapplied.Dequeue().Finish(ReadOutcome.TimedOut);
    }

    private void AskNext(RaftNode raft)
    {
        while (_asked is null && _waiting.TryDequeue(out ReadBatch? batch))
        {
            if (batch.Deadline <= _now)
                batch.Finish(ReadOutcome.TimedOut);
            else
                Ask(raft, batch);
        }
    }

    private void Ask(RaftNode raft, ReadBatch batch)
    {
        batch.Context = ids.Next();
        _asked = batch;
        _askedAt = _now;
        raft.ReadIndex(batch.Context);
    }
}
