using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Resources;
using Kv.Operator.Sites.Planning;

namespace Kv.Operator.Sites.Sealing;

/// <summary>Decides the next step of a source's seal. <see cref="SourceSealKeeper"/> saves it, and then takes
/// it.</summary>
internal static class SourceSealRules
{
    private const int CalledOffMax = 32;

    public static bool HasWork(V1KvCluster cluster, PlanContext view)
    {
        if (!view.HasFormed)
            return false;
        bool isUnderWay = cluster.Status.Seal?.Step is SealStep.Sealing or SealStep.Lifting;
        return isUnderWay || Decide(cluster, view) is not null || CalledOffOnLeader(cluster, view) is not null;
    }

    /// <summary>A request that had timed out can still set a seal that has been called off since.</summary>
    public static string? CalledOffOnLeader(V1KvCluster cluster, PlanContext view) =>
        cluster.Status.Seal?.CalledOff?.FirstOrDefault(id => id == OnLeader(view));

    /// <returns>The status to save; null if it stays as it is.</returns>
    public static KvSealStatus? Decide(V1KvCluster cluster, PlanContext view)
    {
        KvSealStatus seal = cluster.Status.Seal ?? new KvSealStatus();
        bool isActive = seal.Step is SealStep.Sealing or SealStep.Sealed;

        // An operator of 10.4.0 records the seal of a promotion as a source's. It must not be set again.
        if (isActive && seal.Id == Seals.OfPromotion(view.Observed.Record.ClusterId))
            return new KvSealStatus { CalledOff = seal.CalledOff };

        // A key lifts only its own seal.
        string? unlocked = SealRequest.LiftedIn(cluster);
        if (unlocked is not null && !WasCalledOff(seal, unlocked) && (!isActive || unlocked == seal.Id))
        {
            // A person who lifts the seal of a replaced source overrules the mark too.
            return Lift(seal, unlocked, overruled: isActive ? SealOfNotice(cluster) : null);
        }

        string? onLeader = OnLeader(view);
        if (isActive)
        {
            bool wasDisarmed = seal.Step == SealStep.Sealed && onLeader == Seals.None;
            return wasDisarmed ? Begin(seal, seal.Id) : null;
        }

        // The members remember a seal that the status has lost.
        if (onLeader is not null && Seals.IsId(onLeader) && !WasCalledOff(seal, onLeader))
            return Begin(seal, onLeader);
        if (seal.Step == SealStep.Lifting)
            return null;
        return SealOfNotice(cluster) is { } ofNotice && !WasCalledOff(seal, ofNotice)
            ? Begin(seal, ofNotice)
            : AnswerRequest(cluster, view, seal);
    }

    /// <summary>The seal with which a replaced source stops its writes. It has none of a switchover's preconditions,
    /// because the other site takes writes already.</summary>
    private static string? SealOfNotice(V1KvCluster cluster) =>
        cluster.Status.Archive?.ReplacedBy is { } successor ? ShortHash.Of($"replaced by {successor}") : null;

    private static KvSealStatus? AnswerRequest(V1KvCluster cluster, PlanContext view, KvSealStatus seal)
    {
        if (SealRequest.Read(cluster) is not { } request || request.Id == seal.Id || WasCalledOff(seal, request.Id))
            return null;

        // A refusal lifts nothing. If the status was lost, silent members may have this very seal.
        return WhyRefused(cluster, view, request) is { } why
            ? new KvSealStatus { Id = request.Id, Step = SealStep.Refused, Message = why, CalledOff = seal.CalledOff }
            : Begin(seal, request.Id);
    }

    private static bool WasCalledOff(KvSealStatus seal, string id) => seal.CalledOff?.Contains(id) == true;

    private static KvSealStatus Begin(KvSealStatus before, string? id) =>
        new() { Id = id, Step = SealStep.Sealing, CalledOff = before.CalledOff };

    private static KvSealStatus Lift(KvSealStatus before, string id, string? overruled) => new()
    {
        Id = id,
        Step = SealStep.Lifting,
        CalledOff = [.. (before.CalledOff ?? []).Union([overruled ?? id, id]).TakeLast(CalledOffMax)],
    };

    // The plan lifts the seal of a promotion, which must never become that of a source.
    private static string? OnLeader(PlanContext view) =>
        PromotionRules.HasPromotionSeal(view) ? null : view.LeaderAnswer?.Seal;

    private static string? WhyRefused(V1KvCluster cluster, PlanContext view, SealRequest request)
    {
        if (request.ClusterId != cluster.Status.ClusterId)
            return "The standby follows another cluster.";
        if (view.Desired.SourceNotice is not null)
            return "Another standby has already replaced this cluster.";
        if (request.ExpiresAt < view.Now.ToUnixTimeSeconds())
            return "The request has expired.";
        if (cluster.Status.Recovery is not null || view.Desired.IsHibernated)
            return "The cluster is being restored, or hibernates.";
        if (PromotionRules.HasPromotionSeal(view))
            return "The cluster's own promotion has not ended.";
        if (view.Others.Any())
            return "etcd members belong to the cluster, and cannot be sealed. Finish the adoption first.";
        if (view.Members.FirstOrDefault(member => member.Answer?.Seal is null) is { } unfit)
        {
            return $"{unfit.Name} cannot be sealed, because it " + (unfit.Answer is null
                ? "does not answer. Let any rollout or repair end first."
                : "is etcd, or a release before 10.4.0.");
        }

        if (!view.Quorum.Holds || view.Observed.Alarms.Count > 0)
            return "The cluster has an alarm, or no quorum.";
        V1Condition? archive = StatusWriter.ConditionOf(cluster, ArchiveReconciler.ConditionType);
        return archive?.Status == "True" ? null : $"The archive is not ready. {archive?.Message}".TrimEnd();
    }
}
