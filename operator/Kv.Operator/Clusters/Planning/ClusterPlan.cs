using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Sites.Planning;

namespace Kv.Operator.Clusters.Planning;

/// <summary>Computes the next action from the desired and observed state alone, so a lost, repeated or outdated step is
/// simply planned again.
///
/// Safety depends on the order of the rules. Restoring voters comes before waiting for quorum. Finishing a membership
/// change comes before starting another. Stopping a healthy member comes after every rule that waits for the other
/// members.</summary>
public static class ClusterPlan
{
    /// <summary>Applies if no rule in <see cref="Order"/> does.</summary>
    private static readonly PlanRule Idle =
        new("", ProgressReason.AllAsWanted, context => new ClusterAction.Nothing(Summary(context)));

    /// <summary>Stops or sets aside whatever makes any other change unsafe.</summary>
    private static readonly PlanRule[] Guard =
    [
        // Deletion must work when the cluster is paused, invalid or without a quorum.
        new("delete", ProgressReason.Deleting, LifecycleRules.Delete),

        // A person is working on the cluster.
        new("pause", ProgressReason.Paused, LifecycleRules.Pause),

        // No object may be built from an invalid spec, and no valid one is known.
        new("validate spec", ProgressReason.InvalidSpec, LifecycleRules.RefuseInvalid),

        // It must exist before anything that could be left behind.
        new("add finalizer", ProgressReason.Forming, FormationRules.AddFinalizer),

        // Such a pod has the identity of another cluster's member.
        new("prepare restored objects", ProgressReason.Recalling, CopyRules.Prepare),

        // Another owner's objects must not be adopted, overwritten or deleted.
        new("report foreign objects", ProgressReason.ForeignObject, FormationRules.RefuseForeignObjects),
    ];

    /// <summary>Makes sure that there is exactly one cluster, and that it is meant to run.</summary>
    private static readonly PlanRule[] Form =
    [
        // Nothing else may change the cluster during a recovery.
        new("recover quorum", ProgressReason.Recovering, RecoveryRules.Recover),

        // Only a recovery gives a standby its first member.
        new("stand by", ProgressReason.Standby, StandbyRules.StandBy),

        // Otherwise the next rule would start a second cluster.
        new("rebuild status", ProgressReason.Recalling, FormationRules.RebuildStatus),

        // It applies only while the ID is unknown. After that, no pod is configured to form a cluster.
        new("bootstrap", ProgressReason.Forming, FormationRules.Bootstrap),

        // An empty restart would look like success.
        new("report lost data", ProgressReason.DataLost, QuorumRules.ReportLostData),

        // It must also work without a quorum.
        new("hibernate", ProgressReason.Hibernating, HibernationRules.Hibernate),

        // Its members have stopped by now.
        new("become standby", ProgressReason.Hibernating, SourceRules.BecomeStandby),

        // Later rules would start or replace the members.
        new("sleep", ProgressReason.Hibernated, HibernationRules.Sleep),

        // A slow start is no loss of quorum.
        new("wake", ProgressReason.Waking, HibernationRules.Wake),
    ];

    /// <summary>Restores votes without changing the membership, and then waits for a quorum.</summary>
    private static readonly PlanRule[] RegainQuorum =
    [
        // The pod template follows from that record.
        new("switch TLS", ProgressReason.SwitchingTls, TlsRules.Advance),

        // A failed template must be taken back, and a corrected one take effect, even without a quorum.
        new("delete failed pod", ProgressReason.Repairing, ReattachRules.DeleteFailedPod),

        // It does not change the membership, so it is always safe.
        new("recreate pod", ProgressReason.Repairing, ReattachRules.Reattach),

        // The quorum may return only with the new image.
        new("upgrade without quorum", ProgressReason.Rolling, UpgradeRules.SkipForLostQuorum),

        // It must not block automatic healing.
        new("reject invalid recovery", ProgressReason.QuorumLost, RecoveryRules.RefuseRequest),

        // That is the cause the user must fix.
        new("report unreachable etcd", ProgressReason.Joining, AdoptionRules.ReportSource),

        // Membership cannot change without a quorum, but full volumes may be the cause.
        new("wait for quorum", ProgressReason.QuorumLost, QuorumRules.WaitForQuorum),
    ];

    /// <summary>Answers alarms, finishes the change of members that has begun, and repairs.</summary>
    private static readonly PlanRule[] FinishChanges =
    [
        // Clients wait for it, and it needs only a quorum.
        new("open promoted cluster", ProgressReason.Recovering, PromotionRules.LiftSeal),

        // It needs only a quorum.
        new("move leader", ProgressReason.Rolling, LeaderRules.Move),

        // It must be done before a member refuses the old scheme.
        new("update peer URL", ProgressReason.SwitchingTls, TlsRules.UpdatePeerUrl),

        // Any of its responses may be wrong.
        new("replace corrupt member", ProgressReason.Repairing, AlarmRules.ReplaceCorrupt),

        // Writes fail until this is done.
        new("reclaim space", ProgressReason.MakingRoom, AlarmRules.ReclaimSpace),

        // Later rules would wait for the member that needs the upgrade.
        new("hurry upgrade", ProgressReason.TakingSnapshot, UpgradeRules.HurryForMissingImage),

        // A joining member would block the repair.
        new("cancel move", ProgressReason.Repairing, PlacementRules.Cancel),

        // A voter is removed only for a replacement that can run.
        new("find a place", ProgressReason.Repairing, VacancyRules.Find),

        // Removing a dead voter first keeps the required quorum small.
        new("finish removal", ProgressReason.Removing, RemovalRules.Continue),

        // Only one member joins at a time.
        new("finish joining", ProgressReason.Joining, JoiningRules.Continue),

        // Clients must never reach a learner.
        new("add to client service", ProgressReason.Joining, JoiningRules.OpenToClients),

        // That saves repairing it.
        new("remove unhealthy member", ProgressReason.Scaling, ScaleRules.RemoveUnhealthy),

        // It restores votes before planned changes start.
        new("repair", ProgressReason.Repairing, RepairRules.Repair),

        // That can take days, and the other members are repaired meanwhile.
        new("wait for a place", ProgressReason.Repairing, VacancyRules.Await),

        // A repair may have unblocked it.
        new("report blocked removal", ProgressReason.Removing, RemovalRules.ReportBlocked),
    ];

    /// <summary>Follows the spec. All members are healthy here, so one may be taken out of service.</summary>
    private static readonly PlanRule[] PlannedChanges =
    [
        // No member is added or removed until that is fixed.
        new("check etcd members", ProgressReason.Joining, AdoptionRules.AwaitSource),

        // A rollout must stop if something else changed the membership.
        new("check membership", ProgressReason.Rolling, RollingUpdateRules.CompareMembers),

        // The rollout then causes no downtime.
        new("scale out for rollout", ProgressReason.Scaling, ScaleRules.GrowToSafety),

        // The report must come before the first member is upgraded.
        new("skip upgrade snapshot", ProgressReason.Rolling, UpgradeRules.SkipSnapshot),

        // A seal suspends every rollout, because the new image might be a release that lets a person disarm it.
        new("rolling update", ProgressReason.Rolling, context =>
            context.Desired.Seal is null ? RollingUpdateRules.Roll(context) : null),

        // No other change is in progress.
        new("scale", ProgressReason.Scaling, ScaleRules.Scale),

        // It only reports.
        new("wait for joining member", ProgressReason.Joining, JoiningRules.AwaitJoin),

        // It needs the user's request, and all new members healthy.
        new("finalize adoption", ProgressReason.Finalizing, AdoptionRules.Finalize),

        // It is less urgent than membership changes.
        new("expand volumes", ProgressReason.GrowingVolumes, VolumeRules.Grow),
    ];

    /// <summary>Waits and reports, and does optional work. None of it may block an earlier stage.</summary>
    private static readonly PlanRule[] Report =
    [
        // The remedies, a larger quota, volume or memory limit, are applied by earlier rules.
        new("report full store", ProgressReason.MakingRoom, AlarmRules.ReportFull),

        // A terminating pod may still serve, so the cluster would look ready too early.
        new("wait for terminating pods", ProgressReason.Repairing, ReattachRules.AwaitTermination),

        // Repairs go on meanwhile.
        new("wait for hibernation", ProgressReason.Hibernating, HibernationRules.Await),

        // Members keep their version meanwhile, so earlier rules continue to work.
        new("take upgrade snapshot", ProgressReason.TakingSnapshot, UpgradeRules.TakeSnapshot),

        // Members keep their version meanwhile, too.
        new("reject version", ProgressReason.Rolling, VersionRules.Refuse),

        // The next version step would be checked against the wrong version.
        new("check member version", ProgressReason.Rolling, VersionRules.CompareToDesired),

        // An upgrade is complete only then.
        new("check storage version", ProgressReason.Rolling, VersionRules.AwaitData),

        // An upgrade also needs that to be complete.
        new("check cluster version", ProgressReason.Rolling, VersionRules.CompareCluster),

        // It runs only when nothing else needs doing.
        new("defragment", ProgressReason.Defragmenting, MaintenanceRules.Defragment),

        // That can take days, and must not block other work.
        new("wait for TLS change", ProgressReason.SwitchingTls, TlsRules.Await),

        // An expansion may never finish, and must not block other work.
        new("wait for expansion", ProgressReason.GrowingVolumes, VolumeRules.AwaitGrowth),

        // A pod on a dead node may never terminate, and does no harm.
        new("wait for cleanup", ProgressReason.Removing, RemovalRules.AwaitCleanup),

        // The request must not block other work.
        new("reject unneeded recovery", ProgressReason.Recovering, RecoveryRules.ReportRequest),

        // A failing sidecar must not block other work.
        new("wait for ready pods", ProgressReason.Joining, JoiningRules.AwaitReadiness),

        // It is optional, so everything else must be in order.
        new("move member", ProgressReason.Repairing, PlacementRules.Move),

        // The last valid spec is in force for all earlier rules.
        new("report refused spec", ProgressReason.InvalidSpec, LifecycleRules.ReportRefusal),

        // The members have the settings with which they last served.
        new("report failed rollout", ProgressReason.Rolling, TemplateRules.ReportFailure),

        // Such a cluster is still maintained, because it may be needed again.
        new("report seal", ProgressReason.Recovering, SourceRules.Report),
    ];

    /// <summary>Waits for others. A problem that is known from elsewhere is reported instead.</summary>
    private static readonly PlanRule[] Settle =
    [
        new("wait for quota", ProgressReason.GrowingVolumes, SettlingRules.AwaitQuota),
        new("wait for aliases", ProgressReason.Finalizing, SettlingRules.AwaitAliases),
        new("wait for authentication", ProgressReason.SwitchingAuthentication, SettlingRules.AwaitAuthentication),
    ];

    /// <summary>The rules in priority order. The first that returns an action wins.</summary>
    public static IReadOnlyList<PlanRule> Order { get; } =
        [.. Guard, .. Form, .. RegainQuorum, .. FinishChanges, .. PlannedChanges, .. Report, .. Settle];

    /// <summary>Whether the rule applies only if the cluster itself needs nothing.</summary>
    public static bool IsLastResort(PlanRule rule) => rule == Idle || Settle.Contains(rule);

    /// <summary>Returns the next action and the rule that chose it.</summary>
    public static (PlanRule Rule, ClusterAction Action) Explain(DesiredCluster desired, ObservedCluster observed)
    {
        var context = new PlanContext(desired, observed);
        foreach (PlanRule rule in Order)
        {
            if (rule.Evaluate(context) is { } action)
                return (rule, action);
        }

        return (Idle, Idle.Evaluate(context)!);
    }

    private static string Summary(PlanContext context)
    {
        bool isDeferred = context.IsRolloutDeferred &&
            (context.Desired.Upgrade is not null || context.Ready.Any(member => member.IsOutdated));
        string? remark = isDeferred
            ? $"Its members get their new settings in the rollout window at {context.Desired.NextWindow:u}."
            : VolumeRules.DescribeOversized(context);
        string summary = remark is not null
            ? $"The cluster is healthy. {remark}"
            : "The cluster is healthy and matches its spec.";
        return context.Quorum.Voters == 2
            ? $"{summary} Two members tolerate no failure and can block node drains. Set spec.replicas to 3."
            : summary;
    }
}
