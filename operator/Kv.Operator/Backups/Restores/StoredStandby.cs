using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Restores;

/// <summary>Whether a standby is ready to be promoted.</summary>
internal enum Promotability
{
    /// <summary>The standby's site has not been examined yet, or has a problem. Such a problem blocks a planned
    /// switchover but not a forced promotion, because it can be corrected afterwards.</summary>
    NotReady,

    /// <summary>The trials of the standby's site have not ended yet. They check that the members' pods can be
    /// scheduled, and that the site can archive its own log once the standby is promoted.</summary>
    AwaitsTrials,

    /// <summary>The standby's data has no login with which this operator could manage the promoted cluster.</summary>
    LacksLogin,

    Ready,
}

/// <summary>Whether a standby keeps up with the cluster at the other site, and whether it could be promoted to replace
/// that cluster. The status stores those facts only in the conditions Following and Promotable, and this type turns the
/// two conditions into typed values.</summary>
internal sealed record StoredStandby
{
    /// <summary>Whether the standby keeps up with its source's archive.</summary>
    public bool IsFollowing { get; private init; }

    /// <summary>The time since which the standby is known not to keep up with the archived log of the cluster at the
    /// other site; null if it keeps up, or if that is not known.</summary>
    public DateTime? NotFollowingSince { get; private init; }

    /// <summary>The sentence that tells the user how well the standby keeps up with the cluster at the other site;
    /// empty if there is none.</summary>
    public string FollowingMessage { get; private init; } = "";

    public Promotability Promotability { get; private init; }

    /// <summary>The sentence that tells the user whether the standby can be promoted; empty if there is none.</summary>
    public string PromotabilityMessage { get; private init; } = "";

    /// <summary>The problems and warnings that a person should read before promoting the standby; null if there are
    /// none.</summary>
    public string? Reservations { get; private init; }

    /// <summary>Why the standby does not keep up; null if it does, or if <see cref="Reservations"/> says why.</summary>
    public string? FollowingWarning { get; private init; }

    /// <summary>Reads from the conditions Following and Promotable whether a standby site keeps up with the log of the
    /// cluster at the other site, and whether it could replace that cluster.</summary>
    public static StoredStandby Read(V1KvCluster cluster)
    {
        V1Condition? following = StoredConditions.Find(cluster.Status, PromotionSteps.Following);
        V1Condition? promotable = StoredConditions.Find(cluster.Status, PromotionSteps.Promotable);

        // Both conditions report that another cluster has gone on from the standby's data, in the same words.
        string? reason = following?.Reason;
        bool isSuperseded = reason is Reasons.SourceRestored or Reasons.SourceRebuilt or Reasons.SourceReplaced;
        bool isRepeated = isSuperseded && promotable?.Reason == reason;
        return new StoredStandby
        {
            IsFollowing = following?.Status == "True",
            NotFollowingSince = following?.Status == "False" ? following.LastTransitionTime : null,
            FollowingMessage = following?.Message ?? "",
            Promotability = PromotabilityOf(promotable),
            PromotabilityMessage = promotable?.Message ?? "",
            Reservations = promotable?.Reason == Reasons.Prepared ? null : promotable?.Message,
            FollowingWarning = following?.Status == "True" || isRepeated ? null : following?.Message,
        };
    }

    /// <summary>Translates the condition Promotable into a typed value.</summary>
    private static Promotability PromotabilityOf(V1Condition? condition) => condition switch
    {
        { Reason: PromotionSteps.LoginMissing } => Promotability.LacksLogin,
        { Status: "True" } => Promotability.Ready,
        { Reason: PromotionSteps.MemberUntried or PromotionSteps.ArchiveUntried } => Promotability.AwaitsTrials,
        _ => Promotability.NotReady,
    };
}
