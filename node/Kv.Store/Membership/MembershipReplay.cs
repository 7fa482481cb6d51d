using Etcdserverpb;
using Membershippb;

namespace Kv.Store;

/// <summary>Replays log entries on an in-memory membership. Startup uses it to find the membership at the applied index
/// and to detect v2 keys.</summary>
/// <param name="stored">The membership in the database file to which these entries were already applied.</param>
public sealed class MembershipReplay(MemberList start, V2Keys keys, MemberList stored)
{
    public MemberList Members { get; private set; } = start;

    public V2Keys Keys => keys;

    public KvError Apply(MemberChange change, ulong id, ReadOnlySpan<byte> context)
    {
        KvError error = MembershipRules.Apply(Members, change, id, context, out MemberList next);

        // If the database file has the learner, the entry was originally applied with a higher learner limit.
        bool wasAccepted = error == KvError.TooManyLearners && stored.Find(id) is not null;
        Members = wasAccepted ? next.With(SurplusLearners.Find(next, id)!) : next;
        return wasAccepted ? KvError.None : error;
    }

    /// <summary>Applies a request if it affects the membership or v2 keys.</summary>
    /// <param name="isApplied">Whether to update the membership too. If false, only v2 keys are tracked.</param>
    public void Apply(ReadOnlySpan<byte> entry, bool isApplied)
    {
        if (entry.IsEmpty)
            return;
        int field = LoggedRequest.FieldOf(entry);
        if (field == InternalRaftRequest.ClusterMemberAttrSetFieldNumber && isApplied)
        {
            ClusterMemberAttrSetRequest said = InternalRaftRequest.Parser.ParseUntrusted(entry).ClusterMemberAttrSet;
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
