namespace Kv.Store;

/// <summary>Decides what a committed change makes of the membership.
/// <para>The rule: every member has to come to the same result, or they count different quorums and two halves of a
/// cluster acknowledge writes that contradict each other. So the result depends on two things only, the membership
/// before the entry and the entry itself. Flags, the clock, connections and the health of the cluster are checked
/// before a change is proposed (<c>Reconfiguration</c> in Kv.Server), never here.</para>
/// <para>Some checks remain, and they follow that rule. etcd proposes changes without them, and each of its members
/// refuses an unfit change when it applies the entry; a member that accepted it would disagree with them. Two changes
/// that were proposed at the same time need them too.</para></summary>
public static class MembershipRules
{
    // The limit that members of etcd apply when they apply an entry, unless their flag --max-learners says otherwise.
    private const int EtcdLearnersMax = 1;

    /// <summary>Applies a change. If it does not fit, the members stay as they are and the error says why.</summary>
    /// <param name="context">etcd's JSON of the member; see <see cref="MemberJson"/>.</param>
    public static KvError Apply(
        MemberList list, MemberChange change, ulong id, ReadOnlySpan<byte> context, out MemberList next)
    {
        next = list;
        KvError error = Check(list, change, id, context);
        if (error == KvError.TooManyLearners)
            next = SurplusLearners.With(list, MemberJson.Decode(context, out _) with { Id = id, IsLearner = true });
        if (error != KvError.None)
            return error;
        if (change == MemberChange.Remove)
        {
            next = list.Without(id);
            return KvError.None;
        }

        ClusterMember wanted = MemberJson.Decode(context, out bool isPromotion);
        if (isPromotion)
            next = list.With(Known(list, id)! with { IsLearner = false });
        else if (change == MemberChange.Update)
            next = list.Change(id, member => member with { PeerUrls = wanted.PeerUrls });
        else
            next = list.With(wanted with { Id = id, IsLearner = change == MemberChange.AddLearner });
        return KvError.None;
    }

    /// <summary>Whether a change fits the membership. Also asked before a change is proposed.</summary>
    public static KvError Check(MemberList list, MemberChange change, ulong id, ReadOnlySpan<byte> context)
    {
        if (list.Removed.Contains(id))
            return KvError.MemberNotFound;
        ClusterMember? known = Known(list, id);
        if (change == MemberChange.Remove)
            return known is null ? KvError.MemberNotFound : KvError.None;

        ClusterMember wanted = MemberJson.Decode(context, out bool isPromotion);
        if (isPromotion)
            return CheckPromotion(known);
        if (change == MemberChange.Update)
            return known is null ? KvError.MemberNotFound : CheckUrls(list, wanted, id);
        if (list.Find(id) is not null)
            return KvError.MemberExists;
        KvError error = CheckUrls(list, wanted, id);
        return error == KvError.None && change == MemberChange.AddLearner ? CheckLearners(list, context) : error;
    }

    private static ClusterMember? Known(MemberList list, ulong id) => list.Find(id) ?? SurplusLearners.Find(list, id);

    private static KvError CheckPromotion(ClusterMember? known)
    {
        if (known is null)
            return KvError.MemberNotFound;
        return known.IsLearner ? KvError.None : KvError.MemberNotLearner;
    }

    // A surplus learner that has started was accepted by the other members, so its URLs are taken.
    private static KvError CheckUrls(MemberList list, ClusterMember wanted, ulong id) =>
        list.Members.Concat(list.Surplus.Where(static learner => learner.IsStarted))
            .Any(member => member.Id != id && member.PeerUrls.Intersect(wanted.PeerUrls).Any())
            ? KvError.PeerUrlExists
            : KvError.None;

    // The limit of the member that proposed the change is part of the entry, so all apply the same one.
    private static KvError CheckLearners(MemberList list, ReadOnlySpan<byte> context)
    {
        int learners = list.Members.Count(static member => member.IsLearner);
        return learners < Math.Max(EtcdLearnersMax, MemberJson.ReadLearnersMax(context))
            ? KvError.None
            : KvError.TooManyLearners;
    }
}
