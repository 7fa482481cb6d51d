using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Sites.Planning;

/// <summary>Ends a switchover at the new site. Its first member starts under a seal, so no write is acknowledged while
/// only one volume would hold it. That seal is in the data, and follows from the cluster's ID, so it needs no record.
/// </summary>
public static class PromotionRules
{
    public static bool HasPromotionSeal(PlanContext context) =>
        context.HasFormed && context.LeaderAnswer?.Seal == PromotionSealOf(context);

    /// <summary>With two voters, both have each acknowledged write.</summary>
    public static ClusterAction? LiftSeal(PlanContext context)
    {
        bool isProtected = context.Quorum.Healthy >= Math.Min(2, context.Desired.Replicas);
        return HasPromotionSeal(context) && isProtected
            ? new ClusterAction.LiftSeal(PromotionSealOf(context), "Lifting the seal of the promotion.")
            : null;
    }

    public static ClusterAction? Report(PlanContext context) => HasPromotionSeal(context) && LiftSeal(context) is null
        ? new ClusterAction.Blocked(
            BlockReason.Sealed,
            "The promoted cluster takes no writes until a second member votes. If none can, and one volume must do, " +
            "set spec.replicas to 1.")
        : null;

    private static string PromotionSealOf(PlanContext context) => Seals.OfPromotion(context.Observed.Record.ClusterId);
}
