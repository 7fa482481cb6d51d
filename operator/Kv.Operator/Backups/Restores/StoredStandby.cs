using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Restores;

/// <summary>Whether a standby's site is ready for the standby to be promoted.</summary>
internal enum Promotability
{
    /// <summary>The site has not been examined yet, or has a problem that can be corrected after a forced promotion.
    /// </summary>
    NotReady,

    /// <summary>The trials of the site have not ended yet. They check that the members' pods can be scheduled and that
    /// the site can write its own archive.</summary>
    AwaitsTrials,

    /// <summary>The standby's data has no login with which this operator could manage the promoted cluster.</summary>
    LacksLogin,

    Ready,
}

/// <summary>What the controller of a standby has last found. The conditions Following and Promotable are the only place
/// where the status stores that, and this type translates the two conditions.</summary>
internal sealed record StoredStandby
{
    /// <summary>Whether the standby keeps up with its source's archive.</summary>
    public bool IsFollowing { get; private init; }

    /// <summary>The time since which the standby is known not to follow its source; null if it follows, or if that is
    /// not known.</summary>
    public DateTime? NotFollowingSince { get; private init; }

    /// <summary>The sentence that tells the user how the standby follows its source; empty if there is none.</summary>
    public string FollowingMessage { get; private init; } = "";

    public Promotability Promotability { get; private init; }

    /// <summary>The sentence that tells the user whether the standby can be promoted; empty if there is none.
    /// </summary>
    public string PromotabilityMessage { get; private init; } = "";

    public static StoredStandby Read(V1KvCluster cluster)
    {
        V1Condition? following = StoredConditions.Find(cluster.Status, PromotionSteps.Following);
        V1Condition? promotable = StoredConditions.Find(cluster.Status, PromotionSteps.Promotable);
        return new StoredStandby
        {
            IsFollowing = following?.Status == "True",
            NotFollowingSince = following?.Status == "False" ? following.LastTransitionTime : null,
            FollowingMessage = following?.Message ?? "",
            Promotability = PromotabilityOf(promotable),
            PromotabilityMessage = promotable?.Message ?? "",
        };
    }

    private static Promotability PromotabilityOf(V1Condition? condition) => condition switch
    {
        { Reason: PromotionSteps.LoginMissing } => Promotability.LacksLogin,
        { Status: "True" } => Promotability.Ready,
        { Reason: PromotionSteps.MemberUntried or PromotionSteps.ArchiveUntried } => Promotability.AwaitsTrials,
        _ => Promotability.NotReady,
    };
}
