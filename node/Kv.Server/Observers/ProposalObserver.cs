using System.Collections.Concurrent;
using System.Diagnostics;
using Kv.Server.Metrics;
using Kv.Store;

namespace Kv.Server.Observers;

/// <summary>Counts and times proposals. Thread-safe.</summary>
internal sealed class ProposalObserver(ProposalMetrics proposals, RequestMetrics requests)
{
    private readonly ConcurrentDictionary<int, OutcomeHistogram> _times = new();

    /// <summary>Returns the latency histogram for a request type.</summary>
    /// <param name="field">The request's field number in InternalRaftRequest.</param>
    public OutcomeHistogram TimesOf(int field) =>
        _times.GetOrAdd(field, static (field, requests) => requests.RequestOf(RequestNames.Of(field)), requests);

    public void OnProposing() => proposals.Begun.Increment();

    /// <summary>Records a proposal that completed or was abandoned.</summary>
    /// <param name="begunAt">The <see cref="Stopwatch"/> timestamp at which the request arrived.</param>
    /// <param name="appliedAt">When its entry was applied; 0 if it was not.</param>
    public void OnEnded(OutcomeHistogram times, long begunAt, long appliedAt, KvError error)
    {
        proposals.Ended.Increment();
        bool isDecided = IsDecided(error);
        if (!isDecided && error != KvError.RequestTooLarge && !IsOverload(error))
            proposals.Failed.Increment();
        if (IsOverload(error))
            return; // etcd rejects these before it starts timing
        long end = appliedAt != 0 ? appliedAt : Stopwatch.GetTimestamp();
        times.Observe(Stopwatch.GetElapsedTime(begunAt, end), isDecided);
    }

    private static bool IsOverload(KvError error) => error is KvError.TooManyRequests or KvError.Overloaded;

    // A proposal counts as successful once it is applied, even if applying it returned an error.
    private static bool IsDecided(KvError error) => error is not (
        KvError.RequestTooLarge
        or KvError.TooManyRequests
        or KvError.Overloaded
        or KvError.Timeout
        or KvError.TimeoutDueToConnectionLost
        or KvError.TimeoutDueToLeaderFailure
        or KvError.TimeoutWithoutLeader
        or KvError.Stopped);
}
