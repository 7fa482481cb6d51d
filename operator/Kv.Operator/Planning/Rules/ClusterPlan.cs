namespace Kv.Operator.Planning.Rules;

/// <summary>Returns the next action, or null if the rule does not apply.</summary>
public delegate ClusterAction? Rule(PlanContext scene);

/// <summary>Computes the next action from the desired and observed state alone, so a lost, repeated or outdated step is
/// simply planned again.
///
/// Safety depends on the order of the rules. Restoring voters comes before waiting for quorum. Finishing a membership
/// change comes before starting another. Stopping a healthy member comes after every rule that waits for the other
/// members.</summary>
public static class ClusterPlan
{
    /// <summary>The rules in priority order. The first that returns an action wins.</summary>
    public static IReadOnlyList<(string Name, Rule Rule)> Order { get; } =
    [
        ("delete", LifecycleRules.Delete),
        ("pause", LifecycleRules.Pause),
        ("specification", LifecycleRules.RefuseInvalid),
        ("add finalizer", FormationRules.TakeInHand),
        ("restored objects", CopyRules.Prepare),
        ("foreign objects", FormationRules.RefuseForeignObjects),
        ("recovery", RecoveryRules.Recover),
        ("recall", FormationRules.Recall),
        ("bootstrap", FormationRules.Bootstrap),
        ("lost data", QuorumRules.ReportLostData),
        ("clear away", ReattachRules.DeleteDeadPod),
        ("reattach", ReattachRules.Reattach),
        ("refused recovery", RecoveryRules.RefuseRequest),
        ("source of the adoption", AdoptionRules.ReportSource),
        ("quorum", QuorumRules.WaitForQuorum),
        ("corrupt member", AlarmRules.ReplaceCorrupt),
        ("full store", AlarmRules.ReclaimSpace),
        ("cancel a move", PlacementRules.Cancel),
        ("finish removal", RemovalRules.Continue),
        ("finish joining", JoiningRules.Continue),
        ("open to clients", JoiningRules.OpenToClients),
        ("scale in the sick", ScaleRules.RemoveUnhealthy),
        ("repair", RepairRules.Repair),
        ("blocked removal", RemovalRules.ReportBlocked),
        ("members of the source", AdoptionRules.AwaitSource),
        ("members before the roll", RollingUpdateRules.CompareMembers),
        ("scale out before a roll", ScaleRules.GrowToSafety),
        ("upgrade without a snapshot", UpgradeRules.SkipSnapshot),
        ("roll", RollingUpdateRules.Roll),
        ("scale", ScaleRules.Scale),
        ("blocked joining", JoiningRules.AwaitJoin),
        ("finalize", AdoptionRules.Finalize),
        ("grow volumes", VolumeRules.Grow),
        ("still full", AlarmRules.ReportFull),
        ("pods that end", ReattachRules.AwaitEnd),
        ("snapshot before an upgrade", UpgradeRules.TakeSnapshot),
        ("refused version", VersionRules.Refuse),
        ("version", VersionRules.CompareToDesired),
        ("version of the data", VersionRules.AwaitData),
        ("version of the cluster", VersionRules.CompareCluster),
        ("defragment", MaintenanceRules.Defragment),
        ("volumes that grow", VolumeRules.AwaitGrowth),
        ("remains", RemovalRules.AwaitCleanup),
        ("needless recovery", RecoveryRules.RefuseUnneeded),
        ("unready pods", JoiningRules.AwaitReadiness),
        ("move", PlacementRules.Move),
    ];

    /// <summary>Returns the next action and the name of the rule that chose it.</summary>
    public static (string Rule, ClusterAction Action) Explain(DesiredCluster wanted, ObservedCluster found)
    {
        var scene = new PlanContext(wanted, found);
        foreach ((string name, Rule rule) in Order)
        {
            if (rule(scene) is { } action)
                return (name, action);
        }

        return ("", new ClusterAction.Nothing(Summary(scene)));
    }

    private static string Summary(PlanContext scene)
    {
        string summary = VolumeRules.DescribeOversized(scene) is { } oversized
            ? $"The cluster is healthy. {oversized}"
            : "The cluster is healthy and matches its spec.";
        return scene.Quorum.Voters == 2
            ? $"{summary} Two members tolerate no failure and can block node drains. Set spec.replicas to 3."
            : summary;
    }
}
