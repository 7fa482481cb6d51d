namespace Kv.Replication;

/// <summary>Confirms that this member is still the leader, for lease renewals. A paused or partitioned leader does not
/// know that it has been replaced. A ReadIndex round confirms leadership, and the result is reused for a limited time:
/// <code>
///   round starts    lease renewed      proof expires
/// ──────┼───────────────┼─────────────────────┤          at most one election timeout
///            ┼ earliest election of another leader
///            ├───────────── TTL + election timeout ────────────┤   the new leader's minimum for a lease
/// </code>
/// A lease renewed under a valid proof therefore lasts its full TTL, even if the leader has changed.
/// Thread-safe.</summary>
public sealed class LeadershipProof(ReplicaView view, TimeProvider time, TimeSpan goodFor)
{
    private volatile Round _last = new(0, 0);

    /// <summary>The term in which this member believes it is the leader. 0 if it is not, or has not yet applied the
    /// entries of earlier terms.</summary>
    public ulong Term => view.SettledTerm;

    /// <summary>The term in which this member's leadership is confirmed; 0 if there is no confirmation, or if it has
    /// expired.</summary>
    public ulong ProvenTerm
    {
        get
        {
            Round last = _last;
            bool isGood = last.Term == view.SettledTerm && time.GetElapsedTime(last.BegunAt) < goodFor;
            return isGood ? last.Term : 0;
        }
    }

    /// <summary>Must be called before the ReadIndex request is made.</summary>
    public Round Begin() => new(view.SettledTerm, time.GetTimestamp());

    public void End(Round round, ReadOutcome outcome)
    {
        if (outcome == ReadOutcome.Confirmed)
            _last = round;
    }

    /// <summary>A ReadIndex round and its start time.</summary>
    public sealed record Round(ulong Term, long BegunAt);
}
