using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Applies committed membership changes to the store and to Raft, following <see cref="MembershipRules"/>. If
/// a change has become invalid since it was proposed, every member rejects it: Raft gets an empty change instead, and
/// the proposer gets the error.</summary>
internal sealed class ConfApplier(StoreParts store, ConfState conf, Inbox inbox)
{
    /// <summary>The membership after the last applied entry.</summary>
    public ConfState Conf { get; private set; } = conf;

    /// <summary>Sets the membership after a snapshot has been installed.</summary>
    public void Restore(ConfState conf)
    {
        Conf = conf;

        // etcd 3.4 does not store the ConfState, and 3.5 may have stored a stale one.
        store.Backend.Put(StoreBucket.Meta, ConfStates.Key, ConfStates.ToJson(conf));
    }

    /// <param name="isNew">False if a snapshot's database file already contains the entry. The change is applied
    /// anyway, because the membership was reset to the snapshot's earlier index.</param>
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
