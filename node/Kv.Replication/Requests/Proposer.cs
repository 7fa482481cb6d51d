using System.Collections.Concurrent;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Submits requests to the Raft log from any thread. It rejects a request immediately if it is too large or
/// the member is overloaded.</summary>
public sealed class Proposer(Inbox inbox, RequestIds ids, ReplicaView view, int requestBytesMax)
{
    // About as many as a busy node has in flight. Proposals beyond this number are not pooled.
    private const int PooledMax = 4096;

    // New requests are rejected if the applied index lags the commit index by more than this, as in etcd.
    private const ulong UnappliedMax = 5000;

    // The longest acceptable queueing time. The request timeout is two election timeouts longer, so a request that
    // queues this long still completes.
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(5);

    private readonly ConcurrentQueue<Proposal> _pool = new();

    private int _pooled;
    private long _unappliedRefusals;

    /// <summary>Counts and limits the pending writes.</summary>
    public WriteBacklog Backlog { get; init; } = new(WaitTimeout, TimeProvider.System);

    /// <summary>Requests refused so far because applying was too far behind.</summary>
    public long UnappliedRefusals => Interlocked.Read(ref _unappliedRefusals);

    public ulong NextId() => ids.Next();

    public Proposal Rent()
    {
        if (!_pool.TryDequeue(out Proposal? proposal))
            return new Proposal();
        Interlocked.Decrement(ref _pooled);
        return proposal;
    }

    /// <summary>Returns a proposal to the pool, after its result and reply have been read.</summary>
    public void Return(Proposal proposal)
    {
        if (proposal.TryLeaveBacklog())
            Backlog.End(proposal.Entry.Length);
        if (!proposal.MayBePooled)
            return;
        proposal.Clear();
        if (Volatile.Read(ref _pooled) >= PooledMax)
            return;
        Interlocked.Increment(ref _pooled);
        _pool.Enqueue(proposal);
    }

    /// <summary>Proposes an entry. The task completes when the entry is applied locally or fails. The caller must then
    /// return the proposal to the pool.</summary>
    public ValueTask<KvError> Propose(
        Proposal proposal, ReadOnlyMemory<byte> entry, IProposalTrace? trace = null)
    {
        if (entry.Length > requestBytesMax)
            return new ValueTask<KvError>(KvError.RequestTooLarge);
        if (view.Committed > view.Applied + UnappliedMax)
        {
            Interlocked.Increment(ref _unappliedRefusals);
            return new ValueTask<KvError>(KvError.TooManyRequests);
        }

        if (!Backlog.TryBegin(entry.Length))
            return new ValueTask<KvError>(KvError.Overloaded);
        proposal.EnterBacklog();
        ValueTask<KvError> outcome = proposal.Begin(entry, trace);
        return inbox.TryPost(ReplicaEvent.Propose(proposal))
            ? outcome
            : new ValueTask<KvError>(KvError.Overloaded);
    }

    /// <summary>Proposes a priority request, which is never rejected because of load. Use it for requests that reduce
    /// load or keep the cluster healthy.</summary>
    /// <param name="onlyInTerm">If nonzero, the proposal is rejected unless this member is the leader of that term. It
    /// is never forwarded or queued.</param>
    public ValueTask<KvError> ProposePriority(
        Proposal proposal, ReadOnlyMemory<byte> entry, IProposalTrace? trace = null, ulong onlyInTerm = 0)
    {
        if (entry.Length > requestBytesMax)
            return new ValueTask<KvError>(KvError.RequestTooLarge);
        Backlog.Begin(entry.Length);
        proposal.EnterBacklog();
        ValueTask<KvError> outcome = proposal.Begin(entry, trace, onlyInTerm);
        inbox.Post(ReplicaEvent.Propose(proposal));
        return outcome;
    }
}
