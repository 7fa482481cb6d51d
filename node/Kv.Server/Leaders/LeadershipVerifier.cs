using Kv.Replication;

namespace Kv.Server.Leaders;

/// <summary>Confirms with a quorum that this member is the leader, before it makes a leader-only decision. Concurrent
/// callers share one round trip, and the result is reused for a short time, so most calls only read the clock.
/// </summary>
internal sealed class LeadershipVerifier(Inbox inbox, LeadershipProof proof)
{
    private readonly Lock _lock = new();
    private Task _round = Task.CompletedTask;

    /// <summary>The term in which this member believes it is the leader. 0 if it is not the leader or has not yet
    /// applied all entries of earlier terms.</summary>
    public ulong Term => proof.Term;

    /// <summary>The current term if this member's leadership is already confirmed, otherwise 0.</summary>
    public ulong ProvenTerm => proof.ProvenTerm;

    /// <summary>Confirms this member's leadership and returns the term, or 0 if it could not be confirmed.</summary>
    public async ValueTask<ulong> ProveAsync()
    {
        if (proof.Term == 0 || proof.ProvenTerm != 0)
            return proof.ProvenTerm;

        Task round;
        lock (_lock)
        {
            if (_round.IsCompleted)
                _round = AskAsync();
            round = _round;
        }

        await round;
        return proof.ProvenTerm;
    }

    private async Task AskAsync()
    {
        LeadershipProof.Round round = proof.Begin();
        var batch = new ReadBatch { IsProofOnly = true };
        inbox.Post(ReplicaEvent.Read(batch));
        proof.End(round, await batch.Done);
    }
}
