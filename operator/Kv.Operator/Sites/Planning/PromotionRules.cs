using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Sites.Planning;

/// <summary>The rules that end a switchover, which is the planned promotion of a standby to a serving cluster. The
/// promoted cluster's first member starts under the promotion seal, which refuses all writes, so that no write is
/// acknowledged while only one volume would hold it. The status need not record that seal, because the seal is stored
/// in the data and its ID is derived from the cluster's ID.</summary>
public static class PromotionRules
{
    public static bool HasPromotionSeal(PlanContext context) =>
        context.HasFormed && context.LeaderAnswer?.Seal == PromotionSealOf(context);

    /// <summary>Lifts the promotion seal, which makes a newly promoted standby refuse all writes, once two voters are
    /// healthy, because both then store each acknowledged write. One voter is enough if the spec asks for only one.
    /// Returns null if there is no promotion seal, or if the seal must stay.</summary>
    public static ClusterAction? LiftSeal(PlanContext context)
    {
        bool isProtected = context.Quorum.Healthy >= Math.Min(2, context.Desired.Replicas);
        return HasPromotionSeal(context) && isProtected
            ? new ClusterAction.LiftSeal(PromotionSealOf(context), "Lifting the seal of the promotion.")
            : null;
    }

    /// <summary>Reports that a newly promoted standby still refuses writes, because its promotion seal stays until a
    /// second member votes. Returns null if the cluster has no such seal, or if the seal can be lifted now.</summary>
    public static ClusterAction? Report(PlanContext context) => HasPromotionSeal(context) && LiftSeal(context) is null
        ? new ClusterAction.Blocked(
            BlockReason.Sealed,
            "The promoted cluster takes no writes until a second member votes. If no second member can start, " +
            "and you accept that new writes are stored on only one volume, " +
            "set spec.replicas to 1.")
        : null;

    private static string PromotionSealOf(PlanContext context) => Seals.OfPromotion(context.Observed.Record.ClusterId);
}
