using Etcdserverpb;
using Kv.Replication;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Replication;

/// <summary>A put that a client waits for.</summary>
internal sealed class PendingPut(Proposer proposer, Proposal proposal, Task<KvError> outcome)
{
    // The result is delivered asynchronously on a pool thread.
    private static readonly TimeSpan Deadline = Eventually.Deadline;

    /// <summary>Whether the outcome is still undecided. This becomes false even before the result is delivered.
    /// </summary>
    public bool IsWaiting => proposal.IsWaiting(proposal.Round);

    public KvError Outcome() => outcome.WaitAsync(Deadline).GetAwaiter().GetResult();

    /// <summary>The revision that was acknowledged.</summary>
    public long Revision()
    {
        Assert.False(IsWaiting, "The put was not answered.");
        Assert.Equal(KvError.None, Outcome());
        long revision = PutResponse.Parser.ParseFrom(proposal.Reply.Writer.TakeEncoded()).Header.Revision;
        proposer.Return(proposal);
        return revision;
    }
}
