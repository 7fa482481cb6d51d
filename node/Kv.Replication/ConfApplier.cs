using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Applies committed changes of the membership, to the store and to Raft, by <see cref="MembershipRules"/>.
/// A change that no longer fits, because the membership changed after it was proposed, fits on no member: Raft is given
/// an empty change in its place, and the proposer gets the error.</summary>
internal sealed class ConfApplier(StoreParts store, ConfState conf, Inbox inbox)
{
    /// <summary>Who is in the cluster after the last entry that was applied.</summary>
    public ConfState Conf { get; private set; } = conf;

    /// <summary>The store is that of a snapshot now, with these members.</summary>
    public void Restore(ConfState conf)
    {
        Conf = conf;

        // etcd 3.4 does not store it, and 3.5 may have left an old one there.
        store.Backend.Put(StoreBucket.Meta, ConfStates.Key, ConfStates.ToJson(conf));
    }

    /// <param name="isNew">False if the page file of a snapshot already contains the entry. The change is applied all
    /// the same, because the membership was set to that of the snapshot's own, earlier index.</param>
    public void Apply(in Entry entry, bool isNew, ForwardedRequests forwarded)
    {
        if (!ConfChangeCodec.TryDecode(entry.Data, out ConfChange? change))
            throw new RaftSafetyException($"Cannot parse the membership change in entry {entry.Id}.");

        KvError error = store.Members.Apply((MemberChange)change.Type, change.Node.Value, change.Context.Span);
        ConfChangeV2 effective = error == KvError.None ? change.ToV2() : (change with { Node = NodeId.None }).ToV2();
        if (ConfChanger.TryApply(Conf, effective, out ConfState? next))
            Conf = next;
        store.Backend.Put(StoreBucket.Meta, ConfStates.Key, ConfStates.ToJson(Conf));
        if (isNew)
            store.Backend.SetConsistentIndex(entry.Index, entry.Term);

        inbox.Post(ReplicaEvent.ConfApplied(entry.Index, effective));
        (entry.Tag as ConfProposal ?? forwarded.Take(change.Id))?.Finish(error);
    }
}
