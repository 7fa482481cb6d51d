using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Sites.Planning;
using Kv.Operator.Sites.Sealing;

namespace Kv.Operator.Backups.Restores;

/// <summary>Decides the steps of a KvRestore that promotes a standby, so that it serves in place of its source. The
/// standby already has its data, so nothing is prepared. Only a switchover (a promotion that first seals the source
/// against writes, and so loses none) waits for trials of the standby's site.
/// <para>The KvRestore leaves AwaitingConfirmation in a single write of its status. That write either commits the
/// promotion (phase Switching), or ends it and shows the key that lifts the source's seal. The planner begins only a
/// committed promotion.</para></summary>
internal static class PromotionSteps
{
    public const string Following = ConditionTypes.Following;
    public const string Promotable = ConditionTypes.Promotable;
    public const string LoginMissing = nameof(LoginMissing);
    public const string MemberUntried = Reasons.MemberUntried;
    public const string ArchiveUntried = Reasons.ArchiveUntried;

    public const string TrialsBegin =
        "The operator checks again whether this site is ready for the switchover. The source does not change yet.";

    private const string NotReady = "The standby is not ready for a switchover.";

    /// <summary>How long a switchover waits for the trials of the standby's site, such as scheduling a pod for each
    /// member. The time allows for an autoscaler to add a node.</summary>
    private static readonly TimeSpan TrialsMax = TimeSpan.FromMinutes(5);

    /// <summary>Returns the message that says why a KvRestore cannot promote the standby, or null if it can. A
    /// switchover has more requirements than a forced promotion or a drill.</summary>
    public static string? WhyRefused(RestoreContext context)
    {
        V1KvCluster cluster = context.Layout.Cluster;
        StoredStandby state = StateOf(context);
        if (context.View is not { HasFormed: false, Observed.Record.Recovery: null } || !context.Layout.IsStandby)
            return "The cluster is not a standby, or its promotion has begun already.";
        if (cluster.Status.Standby is not { Revision: not null } standby || StandbyRules.VolumeOf(context.View) is null)
            return $"The standby has no data yet. {state.FollowingMessage}";

        // If the standby's data has no login for this operator, every kind of promotion is refused, because only the
        // promotion itself can add that login. The other problems that the condition Promotable reports can be
        // corrected afterwards.
        if (state.Promotability == Promotability.LacksLogin)
            return $"The operator could not manage the promoted cluster. {state.PromotabilityMessage}";
        if (context.From.Standby!.Mode != PromotionMode.Switchover)
            return context.From.Standby.Mode is null ? "spec.from.standby.mode is not set." : null;
        if (!state.IsFollowing)
            return $"{NotReady} {state.FollowingMessage}";
        if (state.Promotability != Promotability.Ready && !MayAwaitTrials(context))
            return $"{NotReady} {state.PromotabilityMessage}";
        if (standby.SourceRelease is null)
        {
            return "A switchover must stop the source's writes with a seal, but a source before release 10.4.0 " +
                "cannot be sealed. Upgrade the source first.";
        }

        return context.Restore.Spec.NewRevision is null
            ? null
            : "A switchover keeps the revision. Remove spec.newRevision.";
    }

    /// <summary>Makes a switchover wait until the standby's site has again passed its trials. Nodes and buckets change,
    /// so a switchover relies only on trials that were run for it. The trials start again once the cluster's status
    /// names the switchover's KvRestore.</summary>
    /// <returns>The step that reports the wait; null if the trials have passed, or if the promotion is not a
    /// switchover.</returns>
    public static RestoreStep? AwaitTrials(RestoreContext context)
    {
        if (context.From.Standby!.Mode != PromotionMode.Switchover)
            return null;
        if (context.Layout.Cluster.Status.Standby?.RestoreUid != context.Restore.Uid())
            return new RestoreStep(RestorePhase.Preparing, TrialsBegin);
        StoredStandby state = StateOf(context);
        return state.Promotability == Promotability.Ready
            ? null
            : new RestoreStep(RestorePhase.Preparing, state.PromotabilityMessage);
    }

    /// <summary>Builds the plan that a person must confirm before a standby is promoted. The plan of a switchover
    /// includes the request that the source seals itself. The plan of a forced promotion or a drill warns of the risks
    /// instead.</summary>
    /// <param name="member">The name of the member that will start on the standby's volume.</param>
    public static RestoreStep Plan(RestoreContext context, string member)
    {
        KvStandbyStatus standby = context.Layout.Cluster.Status.Standby!;

        KvRestoreBasis basis = RestoreAdmission.BasisOf(context, member, standby.Revision, standby.AsOf);
        if (SealRequest.IdOf(context.Restore) is { } seal)
        {
            basis.NewRevision = null;
            RestoreStep step = RestorePlans.Offer(context, OfSwitchover(context, standby), revision: null, basis);
            long expiry = (context.View.Now + RestoreChecks.PlanLife).ToUnixTimeSeconds();
            step.Plan!.SealRequest = new SealRequest(standby.SourceId!, seal, expiry).ToString();
            return step;
        }

        return RestorePlans.Offer(context, WithoutSeal(context, standby), standby.Revision, basis);
    }

    /// <summary>Returns the next step of a standby's promotion whose plan is confirmed and still valid. The step
    /// commits the promotion, unless a switchover must still wait for the standby to be ready, or for the seal with
    /// which the cluster at the other site stops accepting writes.</summary>
    public static RestoreStep Commit(RestoreContext context) => AwaitedBeforeCommit(context) is { } awaited
        ? new RestoreStep(RestorePhase.AwaitingConfirmation, $"The plan is confirmed. {awaited}")
        : new RestoreStep(RestorePhase.Switching, "The standby is being promoted. That cannot be called off.");

    /// <summary>Keeps the KvRestore of a promotion in the phase Switching after the first member has started on the
    /// standby's data, until clients can write to the promoted cluster.</summary>
    /// <returns>The step that reports the wait; null if the KvRestore is not a promotion, or if the cluster takes
    /// writes.</returns>
    public static RestoreStep? AwaitWrites(RestoreContext context)
    {
        bool takesWrites = context.View.LeaderAnswer is not null && !PromotionRules.HasPromotionSeal(context.View);
        if (context.From.Standby is null || takesWrites)
            return null;
        string step = context.Layout.Cluster.Status.Message ?? "";
        return new RestoreStep(RestorePhase.Switching, $"The promoted cluster takes no writes yet. {step}");
    }

    /// <summary>Returns the message that says what a confirmed switchover to a standby site still waits for: the other
    /// site's seal against writes, or the standby's readiness. The result is null if the standby may be promoted now,
    /// which is always so for a drill or a forced promotion.</summary>
    private static string? AwaitedBeforeCommit(RestoreContext context)
    {
        if (SealRequest.IdOf(context.Restore) is not { } seal)
            return null;
        if (context.Layout.Cluster.Status.Standby?.Seal != seal)
        {
            return "Waiting for the source's seal, which stops its writes. The source sets the seal once its " +
                $"KvCluster has the annotation {Names.Seal}=" +
                $"{context.Restore.Status.Plan!.SealRequest}. {StateOf(context).FollowingMessage}";
        }

        // The condition Promotable is checked again, because the store's users may have changed since the plan was
        // made. Now that the source cluster is sealed against writes, they can no longer change.
        StoredStandby state = StateOf(context);
        return state.Promotability == Promotability.Ready ? null : $"{NotReady} {state.PromotabilityMessage}";
    }

    /// <summary>Whether a switchover should keep waiting instead of being refused. It waits for a limited time if only
    /// the trials are unfinished.</summary>
    private static bool MayAwaitTrials(RestoreContext context)
    {
        TimeSpan? age = context.View.Now.UtcDateTime - context.Restore.Status.StartedAt;
        bool areTrialsPending = StateOf(context).Promotability == Promotability.AwaitsTrials;
        return areTrialsPending && (age is null || age < TrialsMax);
    }

    /// <summary>Summarizes a switchover.</summary>
    private static PlanSummary OfSwitchover(RestoreContext context, KvStandbyStatus standby)
    {
        ClusterLayout layout = context.Layout;
        string start = layout.Spec.Replicas > 1 ? "The standby takes writes once a second member votes. " : "";
        return new PlanSummary(
            $"The cluster {standby.SourceId} will stop all changes. The standby takes over once it has the same data.",
            "Nothing. Writes pause until the standby has taken over.",
            "All revisions, leases and users, and the source's volumes and backups.")
        {
            Warnings = [StateOf(context).Reservations],
            Next =
            [
                $"{start}Clients must then move to the promoted cluster. Their leases wait " +
                $"{layout.LeaseWaitSeconds} s for them to reconnect (spec.standby.leaseWaitSeconds).",
            ],
        };
    }

    /// <summary>Summarizes a drill or a forced promotion. Neither first stops the writes of the cluster that the
    /// standby follows.</summary>
    private static PlanSummary WithoutSeal(RestoreContext context, KvStandbyStatus standby)
    {
        StoredStandby state = StateOf(context);
        string asOf = standby.AsOf is { } time ? $", as of {time:u}" : "";
        string result = $"The standby has the cluster {standby.SourceId} at least up to revision {standby.Revision}" +
            $"{asOf}, and will serve that data.";
        if (context.From.Standby!.Mode == PromotionMode.Drill)
        {
            return new PlanSummary(result, "Nothing.", "The source. This is a drill, which leaves the source alone.")
            {
                Warnings = [state.FollowingWarning, state.Reservations],
                Next =
                [
                    "This cluster stops following the source for good, so use a second standby for the drill.",
                    "Keep the source's clients away from this cluster.",
                ],
            };
        }

        string? aboutSource = state.IsFollowing
            ? "The source may still be running: prefer a switchover."
            : state.FollowingWarning;
        return new PlanSummary(
            result,
            "Later writes that the standby has not replayed will be lost, even acknowledged ones, and their locks " +
            "can be granted again.",
            "The source's volumes and backups.")
        {
            Warnings = [aboutSource, state.Reservations],
            Next = ["The source stops only once it reads the mark in its archive, so keep clients away from it."],
        };
    }

    private static StoredStandby StateOf(RestoreContext context) => StoredStandby.Read(context.Layout.Cluster);
}
