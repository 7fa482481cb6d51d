namespace Kv.Store;

/// <summary>Computes the effect of a committed membership change.
/// <para>Every member must get the same result. Otherwise they would use different quorums, and two halves of the
/// cluster could acknowledge conflicting writes. So the result depends only on the previous membership and the entry.
/// Checks of flags, time, connections or health run before the proposal (<c>Reconfiguration</c> in Kv.Server).</para>
/// <para>The deterministic checks here are still needed. etcd runs them at apply time, so this member must reject the
/// same changes. They also catch conflicts between concurrent proposals.</para></summary>
public static class MembershipRules
{
    // The default of etcd's --max-learners, which etcd enforces at apply time.
    private const int EtcdLearnersMax = 1;

    /// <summary>Applies a change. If it is invalid, the members stay unchanged and the error gives the reason.
    /// </summary>
    /// <param name="context">The member in etcd's JSON format; see <see cref="MemberJson"/>.</param>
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

        ClusterMember proposed = MemberJson.Decode(context, out bool isPromotion);
        if (isPromotion)
            next = list.With(Known(list, id)! with { IsLearner = false });
        else if (change == MemberChange.Update)
            next = list.Change(id, member => member with { PeerUrls = proposed.PeerUrls });
        else
            next = list.With(proposed with { Id = id, IsLearner = change == MemberChange.AddLearner });
        return KvError.None;
    }

    /// <summary>Validates a change against a membership. Also used before a change is proposed.</summary>
    public static KvError Check(MemberList list, MemberChange change, ulong id, ReadOnlySpan<byte> context)
    {
        if (list.Removed.Contains(id))
            return KvError.MemberNotFound;
        ClusterMember? known = Known(list, id);
        if (change == MemberChange.Remove)
            return known is null ? KvError.MemberNotFound : KvError.None;

        ClusterMember proposed = MemberJson.Decode(context, out bool isPromotion);
        if (isPromotion)
            return CheckPromotion(known);
        if (change == MemberChange.Update)
            return known is null ? KvError.MemberNotFound : CheckUrls(list, proposed, id);
        if (list.Find(id) is not null)
            return KvError.MemberExists;
        KvError error = CheckUrls(list, proposed, id);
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
    private static KvError CheckUrls(MemberList list, ClusterMember proposed, ulong id) =>
        list.Members.Concat(list.Surplus.Where(static learner => learner.IsStarted))
            .Any(member => member.Id != id && member.PeerUrls.Intersect(proposed.PeerUrls).Any())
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
