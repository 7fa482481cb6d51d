using Kv.Grpc;
using Kv.Replication;

namespace Kv.Server.Consensus;

/// <summary>One ReadIndex round and the calls waiting for it.</summary>
internal sealed class ReadRound
{
    public ReadRound()
    {
        Calls = new WaitingCalls(this);
    }

    public ReadBatch Batch { get; } = new();

    /// <summary>Parked calls, whose handlers are invoked again when the round ends. Other readers await the batch.
    /// </summary>
    public WaitingCalls Calls { get; }

    /// <summary>The result of the round. Read it only after the round has ended.</summary>
    public ReadOutcome Outcome => Batch.Done.Result;
}
