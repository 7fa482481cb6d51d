using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Resources;
using Kv.Operator.Sites.Planning;

namespace Kv.Operator.Sites.Sealing;

/// <summary>Decides the next step in setting or lifting a source cluster's seal. <see cref="SourceSealKeeper"/> saves
/// that step in the status, and then carries it out.</summary>
internal static class SourceSealRules
{
    private const int CalledOffMax = 32;

    /// <summary>Whether the cluster's seal needs attention: it is being set or lifted, its status must change, or the
    /// leader has a seal that was called off.</summary>
    public static bool HasWork(V1KvCluster cluster, PlanContext view)
    {
        if (!view.HasFormed)
            return false;
        bool isUnderWay = cluster.Status.Seal?.Step is SealStep.Sealing or SealStep.Lifting;
        return isUnderWay || Decide(cluster, view) is not null || CalledOffOnLeader(cluster, view) is not null;
    }

    /// <summary>Returns the ID of a seal that the leader has although the seal was called off; otherwise null. This can
    /// happen because a call to set the seal may take effect late, after the call has timed out.</summary>
    public static string? CalledOffOnLeader(V1KvCluster cluster, PlanContext view) =>
        cluster.Status.Seal?.CalledOff?.FirstOrDefault(id => id == SourceSealOnLeader(view));

    /// <summary>Decides the next step in setting or lifting the cluster's seal. Annotations ask for a seal and for
    /// lifting it. A cluster also seals itself when it finds a source notice, because a standby has then already
    /// replaced it.</summary>
    /// <returns>The new value of status.seal; null if status.seal needs no change.</returns>
    public static KvSealStatus? Decide(V1KvCluster cluster, PlanContext view)
    {
        KvSealStatus seal = cluster.Status.Seal ?? new KvSealStatus();
        bool isActive = seal.Step is SealStep.Sealing or SealStep.Sealed;

        // While the cluster has a seal or is getting one, a request to lift any other seal is ignored.
        string? sealToLift = SealRequest.LiftedIn(cluster);
        bool fitsActiveSeal = !isActive || sealToLift == seal.Id;
        if (sealToLift is not null && !WasCalledOff(seal, sealToLift) && fitsActiveSeal)
        {
            // A person who lifts the seal of a replaced source also overrules the notice that says it is replaced.
            // Otherwise that notice would seal the cluster again.
            return Lift(seal, sealToLift, overruled: isActive ? SealOfNotice(cluster) : null);
        }

        string? leaderSeal = SourceSealOnLeader(view);
        if (isActive)
        {
            // If the leader has lost a seal that the status shows as set, the seal is set again.
            bool wasDisarmed = seal.Step == SealStep.Sealed && leaderSeal == Seals.None;
            return wasDisarmed ? Begin(seal, seal.Id) : null;
        }

        // If the leader has a seal that the status does not show, the status has lost it. The seal is then recorded
        // again.
        if (leaderSeal is not null && Seals.IsId(leaderSeal) && !WasCalledOff(seal, leaderSeal))
            return Begin(seal, leaderSeal);
        if (seal.Step == SealStep.Lifting)
            return null;
        return SealOfNotice(cluster) is { } noticeSeal && !WasCalledOff(seal, noticeSeal)
            ? Begin(seal, noticeSeal)
            : AnswerRequest(cluster, view, seal);
    }

    /// <summary>Returns the ID of the seal with which a source cluster stops its writes after learning that a standby
    /// has replaced it; null if the status names no successor. This seal is set without the checks of a planned
    /// switchover, because the other site takes writes already.</summary>
    private static string? SealOfNotice(V1KvCluster cluster) =>
        cluster.Status.Archive?.ReplacedBy is { } successor ? ShortHash.Of($"replaced by {successor}") : null;

    /// <summary>Accepts or refuses the request, in the cluster's annotation, that the cluster seals itself against
    /// writes for its standby. Returns the new status.seal; null if there is no request, or if the request was already
    /// answered or called off.</summary>
    /// <param name="seal">The present status.seal.</param>
    private static KvSealStatus? AnswerRequest(V1KvCluster cluster, PlanContext view, KvSealStatus seal)
    {
        if (SealRequest.Read(cluster) is not { } request || request.Id == seal.Id || WasCalledOff(seal, request.Id))
            return null;

        // A refused request is only recorded, and no seal is lifted. If the status was lost, members that do not answer
        // may already have the requested seal.
        return WhyRefused(cluster, view, request) is { } why
            ? new KvSealStatus { Id = request.Id, Step = SealStep.Refused, Message = why, CalledOff = seal.CalledOff }
            : Begin(seal, request.Id);
    }

    private static bool WasCalledOff(KvSealStatus seal, string id) => seal.CalledOff?.Contains(id) == true;

    private static KvSealStatus Begin(KvSealStatus before, string? id) =>
        new() { Id = id, Step = SealStep.Sealing, CalledOff = before.CalledOff };

    /// <summary>Returns the status.seal that begins to lift a seal. The seal's ID joins the list of seals that were
    /// called off, so that an old request cannot set it again.</summary>
    /// <param name="overruled">The ID of a further seal that must not be set from now on; null if there is
    /// none.</param>
    private static KvSealStatus Lift(KvSealStatus before, string id, string? overruled) => new()
    {
        Id = id,
        Step = SealStep.Lifting,
        CalledOff = [.. (before.CalledOff ?? []).Union([overruled ?? id, id]).TakeLast(CalledOffMax)],
    };

    /// <summary>Returns the seal that the leader reports; null if that is not known, or if it is the promotion seal.
    /// <see cref="PromotionRules"/> lift the promotion seal, which must never be recorded as a source seal.</summary>
    private static string? SourceSealOnLeader(PlanContext view) =>
        PromotionRules.HasPromotionSeal(view) ? null : view.LeaderAnswer?.Seal;

    /// <summary>Returns the reason why the cluster cannot be sealed against writes for a planned switchover to its
    /// standby; null if it can be.</summary>
    private static string? WhyRefused(V1KvCluster cluster, PlanContext view, SealRequest request)
    {
        if (request.ClusterId != cluster.Status.ClusterId)
            return "The standby follows another cluster.";
        if (view.Desired.SourceNotice is not null)
            return "Another standby has already replaced this cluster.";
        if (request.ExpiresAt < view.Now.ToUnixTimeSeconds())
            return "The request has expired. Start the switchover again.";
        if (cluster.Status.Recovery is not null || view.Desired.IsHibernated)
            return "The cluster is being restored, or hibernates. Wait for the restore to end, or wake the cluster.";
        if (PromotionRules.HasPromotionSeal(view))
            return "The cluster's own promotion has not ended. Wait until it accepts writes.";

        // Others are the members that the operator does not manage.
        if (view.Others.Any())
            return "etcd members belong to the cluster, and cannot be sealed. Finish the adoption first.";
        if (view.Members.FirstOrDefault(member => member.Answer is { Seal: null }) is { } unsealable)
        {
            return $"{unsealable.Name} cannot be sealed, because it is etcd, or a release before 10.5.0. " +
                "Upgrade the cluster first.";
        }

        if (!view.Quorum.Holds || view.Observed.Alarms.Count > 0)
            return "The cluster has an alarm, or no quorum. Resolve the problems in its status.problems first.";

        // A quorum is enough to commit the seal. A member that is down finds the seal in the log when it returns.
        MemberContext? uncertain =
            view.Members.FirstOrDefault(member => member.Answer is null && !SealSupport.IsCertainFor(view, member));
        if (uncertain is not null)
        {
            return $"{uncertain.Name} cannot be sealed, because it does not answer, and may return with an image " +
                "that is not known to be release 10.4.0 or later. Revert any change of the image that is under way. " +
                "Otherwise bring the member back, or remove it by lowering spec.replicas.";
        }

        var archive = StoredArchive.Read(cluster);
        if (archive.Health == ArchiveHealth.Ready)
            return null;
        return $"The archive is not ready. {archive.Message}".TrimEnd();
    }
}
