using Kv.Files;
using Kv.Files.Log;
using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Implements <c>--force-new-cluster</c>, which turns a member into a single-member cluster after the others
/// are permanently lost. It appends entries that remove the other members and marks them as committed.
/// <para>Unlike etcd, it keeps entries that are not known to be committed. The lost leader may have acknowledged them,
/// and if it did not, their clients cannot assume either outcome. Acknowledged writes that never reached this member
/// are lost, so this is a manual operation.</para></summary>
public static class ForcedCluster
{
    /// <summary>Appends the entries to an open log that is not in use yet. They are applied when the member starts.
    /// <paramref name="members"/> is the member list in the database file. <paramref name="peerUrls"/> is used if this
    /// member has to be added.</summary>
    /// <exception cref="CorruptDataException">This member was removed from the cluster, or a membership change in
    /// progress cannot be undone.</exception>
    public static OpenedLog Make(OpenedLog opened, MembershipStore members, IReadOnlyList<string> peerUrls)
    {
        RestoredState state = opened.State;
        HardState hard = state.HardState;
        var self = new NodeId(opened.Contents.Metadata.NodeId);
        List<Entry> entries = Kept(state, self);
        ConfState conf = ConfStates.After(state.Conf, entries.Where(entry => entry.Index > state.Applied));
        Refuse(conf, self, members);

        ulong last = entries.Count > 0 ? entries[^1].Index : hard.Commit;
        foreach (ConfChange change in Changes(conf, self, peerUrls))
        {
            byte[] data = ConfChangeCodec.Encode(change);
            opened.Writer.AppendEntry((int)EntryType.ConfChange, hard.Term, ++last, data);
            entries.Add(new Entry(new EntryId(hard.Term, last), EntryType.ConfChange, data));
        }

        opened.Writer.AppendState(new LogState(hard.Term, hard.Vote.Value, last));
        opened.Writer.Sync();
        return opened with
        {
            State = state with { HardState = hard with { Commit = last }, Entries = entries },
        };
    }

    // Keeps the log up to any uncommitted removal of this member, because a removed member cannot be added again.
    private static List<Entry> Kept(RestoredState state, NodeId self)
    {
        List<Entry> kept = [];
        foreach (Entry entry in state.Entries)
        {
            if (entry.Index > state.HardState.Commit && Removes(entry, self))
                break;
            kept.Add(entry);
        }

        return kept;
    }

    private static bool Removes(in Entry entry, NodeId self) =>
        entry.Type != EntryType.Normal
        && ConfChangeCodec.TryDecode(entry, out ConfChangeV2? change)
        && change.Changes.Any(single => single.Type == ConfChangeType.RemoveNode && single.Node == self);

    /// <summary>The changes that leave this member alone. It becomes a voter first, because the cluster must always
    /// have one.</summary>
    public static IEnumerable<ConfChange> Changes(ConfState conf, NodeId self, IReadOnlyList<string> peerUrls)
    {
        if (conf.Learners.Contains(self))
            yield return new ConfChange(0, ConfChangeType.AddNode, self, MemberJson.EncodePromotion(self.Value));
        else if (!conf.Voters.Contains(self))
            yield return new ConfChange(0, ConfChangeType.AddNode, self, MemberJson.Encode(Member(self, peerUrls)));

        foreach (NodeId other in conf.Voters.Concat(conf.Learners))
        {
            if (other != self)
                yield return new ConfChange(0, ConfChangeType.RemoveNode, other);
        }
    }

    private static ClusterMember Member(NodeId self, IReadOnlyList<string> peerUrls) =>
        new(self.Value, peerUrls, IsLearner: false, Name: "", ClientUrls: []);

    // A removed ID can never be added again: every member, including this one, would reject the change.
    private static void Refuse(ConfState conf, NodeId self, MembershipStore members)
    {
        bool isMember = conf.Voters.Contains(self) || conf.Learners.Contains(self);
        bool wasRemoved = members.IsRemoved(self.Value) || members.Find(self.Value) is not null;
        if (!isMember && wasRemoved)
        {
            CorruptDataException.Throw(
                DamagedPart.Other,
                "members",
                $"cannot force a new cluster: member {self} was removed from its cluster. Restore its database file "
                + "into a new data directory with 'kv-node snapshot restore --skip-hash-check'");
        }

        if (conf.IsJoint)
        {
            CorruptDataException.Throw(DamagedPart.Other, "members",
                "cannot force a new cluster during a joint membership change: a leader must complete the change first");
        }
    }
}
