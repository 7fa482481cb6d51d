namespace Kv.Operator.Planning.Rules;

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

    /// <summary>The rules in priority order. The first that returns an action wins.</summary>
    public static IReadOnlyList<PlanRule> Order { get; } =
    [
        new("delete", ProgressReason.Deleting, LifecycleRules.Delete),
        new("pause", ProgressReason.Paused, LifecycleRules.Pause),
        new("validate spec", ProgressReason.InvalidSpec, LifecycleRules.RefuseInvalid),
        new("add finalizer", ProgressReason.Forming, FormationRules.AddFinalizer),
        new("prepare restored objects", ProgressReason.Recalling, CopyRules.Prepare),
        new("report foreign objects", ProgressReason.ForeignObject, FormationRules.RefuseForeignObjects),
        new("recover quorum", ProgressReason.Recovering, RecoveryRules.Recover),
        new("rebuild status", ProgressReason.Recalling, FormationRules.RebuildStatus),
        new("bootstrap", ProgressReason.Forming, FormationRules.Bootstrap),
        new("report lost data", ProgressReason.DataLost, QuorumRules.ReportLostData),
        new("hibernate", ProgressReason.Hibernating, HibernationRules.Hibernate),
        new("sleep", ProgressReason.Hibernated, HibernationRules.Sleep),
        new("wake", ProgressReason.Waking, HibernationRules.Wake),
        new("switch TLS", ProgressReason.SwitchingTls, TlsRules.Advance),
        new("delete dead pod", ProgressReason.Repairing, ReattachRules.DeleteDeadPod),
        new("recreate pod", ProgressReason.Repairing, ReattachRules.Reattach),
        new("reject invalid recovery", ProgressReason.QuorumLost, RecoveryRules.RefuseRequest),
        new("report unreachable etcd", ProgressReason.Joining, AdoptionRules.ReportSource),
        new("wait for quorum", ProgressReason.QuorumLost, QuorumRules.WaitForQuorum),
        new("move leader", ProgressReason.Rolling, LeaderRules.Move),
        new("update peer URL", ProgressReason.SwitchingTls, TlsRules.UpdatePeerUrl),
        new("replace corrupt member", ProgressReason.Repairing, AlarmRules.ReplaceCorrupt),
        new("reclaim space", ProgressReason.MakingRoom, AlarmRules.ReclaimSpace),
        new("cancel move", ProgressReason.Repairing, PlacementRules.Cancel),
        new("finish removal", ProgressReason.Removing, RemovalRules.Continue),
        new("finish joining", ProgressReason.Joining, JoiningRules.Continue),
        new("add to client service", ProgressReason.Joining, JoiningRules.OpenToClients),
        new("remove unhealthy member", ProgressReason.Scaling, ScaleRules.RemoveUnhealthy),
        new("repair", ProgressReason.Repairing, RepairRules.Repair),
        new("report blocked removal", ProgressReason.Removing, RemovalRules.ReportBlocked),
        new("check etcd members", ProgressReason.Joining, AdoptionRules.AwaitSource),
        new("check membership", ProgressReason.Rolling, RollingUpdateRules.CompareMembers),
        new("scale out for rollout", ProgressReason.Scaling, ScaleRules.GrowToSafety),
        new("skip upgrade snapshot", ProgressReason.Rolling, UpgradeRules.SkipSnapshot),
        new("rolling update", ProgressReason.Rolling, RollingUpdateRules.Roll),
        new("scale", ProgressReason.Scaling, ScaleRules.Scale),
        new("wait for joining member", ProgressReason.Joining, JoiningRules.AwaitJoin),
        new("finalize adoption", ProgressReason.Finalizing, AdoptionRules.Finalize),
        new("expand volumes", ProgressReason.GrowingVolumes, VolumeRules.Grow),
        new("report full store", ProgressReason.MakingRoom, AlarmRules.ReportFull),
        new("wait for terminating pods", ProgressReason.Repairing, ReattachRules.AwaitTermination),
        new("wait for hibernation", ProgressReason.Hibernating, HibernationRules.Await),
        new("take upgrade snapshot", ProgressReason.TakingSnapshot, UpgradeRules.TakeSnapshot),
        new("reject version", ProgressReason.Rolling, VersionRules.Refuse),
        new("check member version", ProgressReason.Rolling, VersionRules.CompareToDesired),
        new("check storage version", ProgressReason.Rolling, VersionRules.AwaitData),
        new("check cluster version", ProgressReason.Rolling, VersionRules.CompareCluster),
        new("defragment", ProgressReason.Defragmenting, MaintenanceRules.Defragment),
        new("wait for TLS change", ProgressReason.SwitchingTls, TlsRules.Await),
        new("wait for expansion", ProgressReason.GrowingVolumes, VolumeRules.AwaitGrowth),
        new("wait for cleanup", ProgressReason.Removing, RemovalRules.AwaitCleanup),
        new("reject unneeded recovery", ProgressReason.Recovering, RecoveryRules.RefuseUnneeded),
        new("wait for ready pods", ProgressReason.Joining, JoiningRules.AwaitReadiness),
        new("move member", ProgressReason.Repairing, PlacementRules.Move),
    ];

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
