using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Sites.Planning;

/// <summary>The rules that end the promotion of a standby. The promoted cluster's first member starts under the
/// promotion seal, which refuses all writes. After a switchover, no write is therefore acknowledged while only one
/// volume would hold it. And after any promotion, the new archive begins before the first write, so that no moment lies
/// between two archives. The status need not record that seal, because the seal is stored in the data and its ID is
/// derived from the cluster's ID.</summary>
public static class PromotionRules
{
    public static bool HasPromotionSeal(PlanContext context) =>
        context.HasFormed && context.LeaderAnswer?.Seal == PromotionSealOf(context);

    /// <summary>Lifts the promotion seal once the writes are protected and the archive has begun. Returns null if there
    /// is no promotion seal, or if the seal must stay.</summary>
    public static ClusterAction? LiftSeal(PlanContext context) =>
        HasPromotionSeal(context) && IsProtected(context) && !AwaitsArchive(context)
            ? new ClusterAction.LiftSeal(PromotionSealOf(context), "Lifting the seal of the promotion.")
            : null;

    /// <summary>Waits for the archive of a promoted cluster whose seal stays only for that.</summary>
    public static ClusterAction? AwaitArchive(PlanContext context) =>
        HasPromotionSeal(context) && IsProtected(context) && AwaitsArchive(context)
            ? context.Wait("the archive to begin, before the promoted cluster takes writes")
            : null;

    /// <summary>Reports that a newly promoted standby still refuses writes, because its promotion seal stays until a
    /// second member votes. Returns null if the cluster has no such seal, or if the seal can be lifted now.</summary>
    public static ClusterAction? Report(PlanContext context) => HasPromotionSeal(context) && !IsProtected(context)
        ? new ClusterAction.Blocked(
            BlockReason.Sealed,
            "The promoted cluster takes no writes until a second member votes. If no second member can start, " +
            "and you accept that new writes are stored on only one volume, " +
            "set spec.replicas to 1.")
        : null;

    /// <summary>Whether two voters are healthy, which then both store each acknowledged write. One voter is enough if
    /// the spec asks for only one, and after a forced promotion, which is the only kind that raises the revision.
    /// </summary>
    private static bool IsProtected(PlanContext context) =>
        context.Observed.Record.LastRecovery?.NewRevision > 0 ||
        context.Quorum.Healthy >= Math.Min(2, context.Desired.Replicas);

    /// <summary>The wait is short, because the archive's first snapshot only has to begin before the first write, and
    /// because a bucket that is down must not keep the cluster from serving.</summary>
    private static bool AwaitsArchive(PlanContext context) => context.Desired.AwaitsFirstBase &&
        context.Now - context.Observed.Record.LastRecovery?.EndedAt < context.Desired.Times.FirstBaseWait;

    private static string PromotionSealOf(PlanContext context) => Seals.OfPromotion(context.Observed.Record.ClusterId);
}
