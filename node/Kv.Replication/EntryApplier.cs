using Kv.Files;
using Kv.Raft;
using Kv.Store;
using Kv.Store.Watching;

namespace Kv.Replication;

/// <summary>Applies committed entries on the apply thread and completes their proposals. The applied index is stored in
/// the same transaction as the entries' effects. The store may already contain an entry if it was ahead of its
/// snapshot; such an entry affects only the membership.
/// <para>Snapshots from the leader are installed here too, in order with the entries. Reads and other threads continue
/// meanwhile. Proposals that a snapshot covers time out, because their results are unknown.</para></summary>
public sealed class EntryApplier(
    ILane lane,
    Inbox inbox,
    StoreParts store,
    Applier applier,
    ConfState conf,
    Checkpoints checkpoints,
    SnapshotFiles snapshots,
    IApplyObserver? observer = null) : IStateMachine
{
    private const int UnsentBytesMax = 1 << 20;
    private const int SmallBatchEntriesMax = 8;

    private readonly ForwardedRequests _forwarded = new();
    private readonly ConfApplier _confApplier = new(store, conf, inbox);
    private ulong _alreadyApplied = store.Backend.ConsistentIndex;

    // The index of the last entry or snapshot from Raft. It is below the store's index if an installed database file is
    // ahead of its snapshot.
    private ulong _lastIndex = store.Backend.ConsistentIndex;

    public ForwardedRequests Forwarded => _forwarded;

    public AppliedStates States { get; } = new(store);

    public void Apply(RaftBatch batch) => lane.Post(() =>
    {
        List<Entry> committed = batch.Output.Committed;
        if (batch.Output.Snapshot is { } snapshot)
        {
            Install(snapshot);
        }
        else if (committed.Count <= SmallBatchEntriesMax && lane.IsKeepingUp && !FollowUps.IsPoolBusy
            && store.Kv.Changes is WatchHub hub)
        {
            ApplyAndFinish(batch, hub);
            return;
        }
        else if (ApplyEntries(committed) is { Count: > 0 } answered)
        {
            answered.Send();
        }

        // This returns the batch to the replica, which may reuse it immediately.
        using (FollowUps.Collect())
            inbox.Post(ReplicaEvent.Applied(batch));
    });

    /// <summary>Forces a commit so that the snapshot contains all applied entries. The apply thread does not wait for
    /// the commit.</summary>
    public void TakeSnapshot(Message request, Action<OutgoingSnapshot> ready) =>
        lane.Post(() => store.Backend.ForceCommit(() =>
        {
            if (OutgoingSnapshot.Begin(store.Backend, request) is { } snapshot)
                ready(snapshot);
            else
                inbox.Post(ReplicaEvent.SnapshotSent(request.To, isSuccess: false));
        }));

    public void Tick(TimeSpan now) => lane.Post(() => store.Backend.Tick(now));

    private void Install(Snapshot snapshot)
    {
        observer?.OnInstalling(isUnderWay: true);
        snapshots.Install(snapshot, store);
        _alreadyApplied = store.Backend.ConsistentIndex;
        _lastIndex = snapshot.Id.Index;
        States.Reset();
        _confApplier.Restore(snapshot.Conf);
        checkpoints.StartFrom(snapshot.Id.Index);
        observer?.OnInstalling(isUnderWay: false);
    }

    // Waking the hub and the pool would cost more than their work. The sockets are written last, so a response and an
    // event for the same connection leave together.
    private void ApplyAndFinish(RaftBatch batch, WatchHub hub)
    {
        hub.Defer();
        Completions answered = ApplyEntries(batch.Output.Committed);
        hub.DeliverDeferred(alongside: () =>
        {
            inbox.Post(ReplicaEvent.Applied(batch));
            answered.FinishHere();
        });
    }

    // Returns the proposals that the caller must still complete.
    private Completions ApplyEntries(List<Entry> committed)
    {
        EntryId last = committed[^1].Id;
        var answered = new Completions();
        observer?.OnStarting();
        long bytes = 0;
        foreach (Entry entry in committed)
        {
            ApplyEntry(entry, answered);
            bytes += entry.Bytes;
            if (entry.Index % AppliedStates.Stride == 0)
                States.Record();
            if (answered.ResponseBytes < UnsentBytesMax)
                continue;
            answered.Send();
            answered = new Completions();
        }

        States.Record();
        checkpoints.OnApplied(last, bytes, _confApplier.Conf);
        return answered;
    }

    private void ApplyEntry(in Entry entry, Completions answered)
    {
        // A skipped or repeated entry would silently make this member differ from the others.
        Invariant.Require(entry.Index == _lastIndex + 1);
        _lastIndex = entry.Index;

        bool isNew = entry.Index > _alreadyApplied;
        if (entry.Type != EntryType.Normal)
        {
            _confApplier.Apply(entry, isNew, _forwarded);
            return;
        }

        if (!isNew)
        {
            store.Members.Replay(entry.Data.Span);
            return;
        }

        Proposal? proposal = Claim(entry);
        proposal?.Trace?.OnApplying(entry.Term, entry.Index);
        KvError error = applier.Apply(entry.Index, entry.Term, entry.Data.Span, proposal?.Reply);
        store.Backend.SetConsistentIndex(entry.Index, entry.Term);
        long appliedAt = observer?.OnApplied(entry.Data.Span, error, proposal?.Reply) ?? 0;
        if (proposal is null)
            return;
        proposal.AppliedAt = appliedAt;
        proposal.Settle(error, entryMayStillCome: false);
        answered.Add(proposal);
    }

    // Returns the proposal that waits for the entry, or null if there is none or it has timed out.
    private Proposal? Claim(in Entry entry)
    {
        if (entry.Tag is Proposal own)
            return own.TryClaim(own.Round) ? own : null;
        return _forwarded.IsEmpty ? null : _forwarded.Claim(entry.Data.Span);
    }
}
