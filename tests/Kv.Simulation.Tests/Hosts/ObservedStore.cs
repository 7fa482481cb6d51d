using Kv.Raft;
using Kv.Replication;

namespace Kv.Simulation.Tests.Hosts;

/// <summary>Wraps a replica's state machine and reports the applied entries to the invariant checks.</summary>
internal sealed class ObservedStore(
    IStateMachine store, Action<IReadOnlyList<Entry>> onCommitted, Action<Message, Action> onWanted) : IStateMachine
{
    public ForwardedRequests Forwarded => store.Forwarded;

    public void Apply(RaftBatch batch)
    {
        onCommitted(batch.Output.Committed);
        store.Apply(batch);
    }

    public void TakeSnapshot(Message request, Action<OutgoingSnapshot> ready) =>
        onWanted(request, () => store.TakeSnapshot(request, ready));

    public void Tick(TimeSpan now) => store.Tick(now);
}
