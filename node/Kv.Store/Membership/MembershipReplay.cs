using Etcdserverpb;
using Membershippb;

namespace Kv.Store;

/// <summary>Applies entries of the log to a membership in memory, without a store: how a start finds out who was in the
/// cluster at the last applied entry, and which keys of API v2 there are.</summary>
/// <param name="stored">The membership in the page file that contains these entries.</param>
public sealed class MembershipReplay(MemberList start, V2Keys keys, MemberList stored)
{
    public MemberList Members { get; private set; } = start;

    public V2Keys Keys => keys;

    /// <summary>Applies a change of the membership.</summary>
    public KvError Apply(MemberChange change, ulong id, ReadOnlySpan<byte> context)
    {
        KvError error = MembershipRules.Apply(Members, change, id, context, out MemberList next);

        // The page file shows whether the program that applied this entry had a higher limit.
        bool wasAccepted = error == KvError.TooManyLearners && stored.Find(id) is not null;
        Members = wasAccepted ? next.With(SurplusLearners.Find(next, id)!) : next;
        return wasAccepted ? KvError.None : error;
    }

    /// <summary>Applies a request. Most concern neither members nor API v2, and are only looked at.</summary>
    /// <param name="isApplied">Whether the members are to be changed too.</param>
    public void Apply(ReadOnlySpan<byte> entry, bool isApplied)
    {
        if (entry.IsEmpty)
            return;
        int field = LoggedRequest.FieldOf(entry);
        if (field == InternalRaftRequest.ClusterMemberAttrSetFieldNumber && isApplied)
        {
            ClusterMemberAttrSetRequest said = InternalRaftRequest.Parser.ParseFrom(entry).ClusterMemberAttrSet;
            Members = Members.WithAttributes(
                said.MemberID, said.MemberAttributes.Name, [.. said.MemberAttributes.ClientUrls]);
        }

        if (field != 0 || !V2Change.TryRead(entry, out V2Change? change, out Request? request))
            return;
        keys.Apply(request);
        if (isApplied && change.Said is { } attributes)
            Members = Members.WithAttributes(change.Member, attributes.Name, attributes.ClientUrls);
    }
}
