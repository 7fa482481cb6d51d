using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Sites.Planning;

namespace Kv.Operator.Clusters.Planning;

/// <summary>Chooses the operator's next action for one cluster. The choice depends only on the desired and the observed
/// state, so a step that was lost, repeated or outdated is simply planned again.
///
/// The plan is a list of rules. Each reconcile pass evaluates the rules from the top, and the first rule that returns
/// an action wins. A rule that has nothing to do returns null. A long operation, such as adding a member, therefore
/// takes many passes, with one action in each.
///
/// Waiting is an action too. A rule that returns <see cref="ClusterAction.Wait"/> or
/// <see cref="ClusterAction.Blocked"/> keeps all later rules from running in that pass. This has two consequences.
/// First, a rule can rely on the rules above it: for example, every rule below "wait for quorum" knows that the cluster
/// has a quorum. Second, a wait that may last long must stand below all work that can go on meanwhile. That is why many
/// operations have two rules, an early rule that acts and a late rule that only reports the wait.
///
/// Safety depends on the order, which follows three principles. The operator restores votes before it waits for a
/// quorum, because otherwise the quorum might never return. It finishes one change of the membership before it starts
/// another. And it waits for unhealthy members before it stops a healthy member, because that stop could cost the
/// quorum.
///
/// An action that the API server has refused does not win again at once. <see cref="GivingWay"/> says which of the
/// later rules may run until its retry is due.
///
/// The rules are grouped into seven stages, which <see cref="Order"/> joins. The comment on each rule says what the
/// rule does, and why the rule has its position.</summary>
public static class ClusterPlan
{
    /// <summary>The first words on a cluster that needs no action. The plan knows only the members, so the status calls
    /// the cluster healthy in their place only if its whole list of problems is empty.</summary>
    public const string Runs = "The cluster runs";

    /// <summary>The fallback for a pass in which no rule of <see cref="Order"/> returns an action. It reports that the
    /// cluster is healthy.</summary>
    private static readonly PlanRule Idle =
        new("", ProgressReason.AllAsWanted, context => new ClusterAction.Nothing(Summary(context)));

    /// <summary>Stage 1 handles the cases in which the operator must not manage the cluster as usual: the cluster is
    /// being deleted, is paused or has no valid spec, or its pods and claims were copied by a backup tool or have
    /// another owner.</summary>
    private static readonly PlanRule[] Guard =
    [
        // Cleans up a KvCluster that is being deleted. This rule is first, because deletion must also work when the
        // cluster is paused, has an invalid spec or has no quorum.
        new("delete", ProgressReason.Deleting, LifecycleRules.Delete),

        // Stops the plan while spec.paused is set. A person may be working on the cluster, so no later rule may change
        // anything.
        new("pause", ProgressReason.Paused, LifecycleRules.Pause),

        // Stops the plan if the spec is invalid and no earlier valid spec is known, because the later rules must not
        // build objects from an invalid spec.
        new("validate spec", ProgressReason.InvalidSpec, LifecycleRules.RefuseInvalid),

        // Adds the finalizer, if the cluster needs it, before later rules create pods or claims that a deletion could
        // otherwise leave behind.
        new("add finalizer", ProgressReason.Forming, FormationRules.AddFinalizer),

        // Handles the pods and claims that a backup tool has restored. This rule is early, because a pod on a copied
        // volume has the identity of another cluster's member, and must be stopped before the operator trusts any
        // member.
        new("prepare restored objects", ProgressReason.Recalling, CopyRules.Prepare),

        // Stops the plan if a member's pod or claim has another owner, because the later rules would adopt, overwrite
        // or delete that object.
        new("report foreign objects", ProgressReason.ForeignObject, FormationRules.RefuseForeignObjects),
    ];

    /// <summary>Stage 2 makes sure that exactly one etcd cluster exists for the KvCluster, and that this cluster is
    /// meant to run. Its rules handle the states in which it is normal to have no quorum, so they come before the wait
    /// for a quorum.</summary>
    private static readonly PlanRule[] Form =
    [
        // Carries out a confirmed KvRestore. This rule leads its stage, because no other rule may change the cluster
        // while the restore replaces its data.
        new("recover quorum", ProgressReason.Recovering, RecoveryRules.Recover),

        // Ends the plan of a standby. This rule precedes "bootstrap", because only a confirmed KvRestore may give a
        // standby its first member.
        new("stand by", ProgressReason.Standby, StandbyRules.StandBy),

        // Rebuilds a lost status from the volumes and the member list. This rule precedes "bootstrap", which would take
        // a cluster without a status for a new cluster, and start a second etcd cluster.
        new("rebuild status", ProgressReason.Recalling, RebuildRules.RebuildStatus),

        // Forms a new cluster from one member, or begins to adopt a running etcd cluster. This rule applies only while
        // the cluster ID is unknown. Once the ID is recorded, no pod is configured to form a cluster again.
        new("bootstrap", ProgressReason.Forming, FormationRules.Bootstrap),

        // Stops the plan if all volumes with the cluster's data are lost. A cluster that started again on empty volumes
        // would look like a successful repair.
        new("report lost data", ProgressReason.DataLost, QuorumRules.ReportLostData),

        // Stops the members of a cluster that is to hibernate. This rule precedes "wait for quorum", because
        // hibernation must also work without a quorum.
        new("hibernate", ProgressReason.Hibernating, HibernationRules.Hibernate),

        // Turns a hibernated cluster into a standby of another site, on request. This rule follows "hibernate", because
        // the members must have stopped, and precedes "sleep", which ends the plan of a hibernated cluster.
        new("become standby", ProgressReason.Hibernating, SourceRules.BecomeStandby),

        // Ends the plan while the cluster is hibernated, because the later rules would start or replace the stopped
        // members.
        new("sleep", ProgressReason.Hibernated, HibernationRules.Sleep),

        // Waits briefly for the archiver to look for a mark, before "wake" or "recreate pod" start the members of a
        // cluster that a standby may have replaced while it was stopped.
        new("read mark", ProgressReason.Waking, PastRules.AwaitMark),

        // Starts the members after a hibernation. This rule precedes "wait for quorum", so that a slow start is not
        // reported as a loss of quorum.
        new("wake", ProgressReason.Waking, HibernationRules.Wake),
    ];

    /// <summary>Stage 3 brings stopped members back without changing the membership, which is possible without a
    /// quorum. Its last rule waits for a quorum, so all later stages can rely on having a quorum.</summary>
    private static readonly PlanRule[] RegainQuorum =
    [
        // Records the next step of a change to TLS in the status. This rule precedes the rules below that delete and
        // recreate pods, because the pod template is derived from the recorded step.
        new("switch TLS", ProgressReason.SwitchingTls, TlsRules.Advance),

        // Reads the volumes of silent members while a KvRestore chooses the source for a recovery. This rule precedes
        // "recreate pod", which would start such a member again instead.
        new("inspect survivors", ProgressReason.Recovering, SurvivorInspectionRules.Inspect),

        // Deletes a pod that has ended for good, or that fails with its settings and should get other settings. This
        // rule precedes "wait for quorum", because the operator must be able to take back bad settings, or to apply
        // corrected settings, when those settings have cost the quorum.
        new("delete failed pod", ProgressReason.Repairing, ReattachRules.DeleteFailedPod),

        // Creates the missing pod of a member that still has its data. That does not change the membership, so it is
        // always safe, and it may bring the quorum back.
        new("recreate pod", ProgressReason.Repairing, ReattachRules.Reattach),

        // Skips the snapshot before an upgrade if the quorum is lost and a member cannot run its old image. The quorum
        // may return only with the new image, and no snapshot can be taken without a quorum.
        new("upgrade without quorum", ProgressReason.Rolling, UpgradeRules.SkipForLostQuorum),

        // Reports a problem with the etcd cluster that is being adopted. This rule precedes "wait for quorum", so that
        // the status names the cause that the user must fix, and not only the missing quorum.
        new("report unreachable etcd", ProgressReason.Joining, AdoptionRules.ReportSource),

        // Ends the plan while there is no quorum, because the membership cannot change without a quorum. The only work
        // that this rule does is to expand the volumes of failing members, because full volumes may be the cause.
        new("wait for quorum", ProgressReason.QuorumLost, QuorumRules.WaitForQuorum) { IsBarrier = true },
    ];

    /// <summary>Stage 4 handles etcd's alarms, finishes a removal or a join that has begun, and repairs unhealthy
    /// members. This work comes before the changes that the spec asks for, because it restores the cluster's ability to
    /// take writes and to tolerate a failure.</summary>
    private static readonly PlanRule[] FinishChanges =
    [
        // Lifts the promotion seal once a second member votes. This rule leads its stage, because clients are waiting
        // to write, and lifting the seal needs no repair first.
        new("open promoted cluster", ProgressReason.Recovering, PromotionRules.LiftSeal),

        // Transfers the leadership as the move-leader annotation requests. The transfer needs only a quorum, so it does
        // not wait for repairs.
        new("move leader", ProgressReason.Rolling, LeaderRules.Move),

        // Changes a member's peer URL between http and https during a change to TLS. This rule precedes the rolling
        // update, because the URLs must be changed before any member refuses the old scheme.
        new("update peer URL", ProgressReason.SwitchingTls, TlsRules.UpdatePeerUrl),

        // Starts to replace a member that has a CORRUPT alarm. This rule precedes the other repairs, because any
        // response of that member may be wrong.
        new("replace corrupt member", ProgressReason.Repairing, AlarmRules.ReplaceCorrupt),

        // Compacts and defragments after a NOSPACE alarm, and then disarms the alarm. This rule is early, because all
        // writes fail until the alarm is disarmed.
        new("reclaim space", ProgressReason.MakingRoom, AlarmRules.ReclaimSpace),

        // Takes the snapshot before an upgrade at once if a member cannot run its old image, or if a full store needs a
        // rollout that is refused. The usual rule for that snapshot would never be reached, because "repair" or "report
        // full store" would wait for what only the upgrade can bring.
        new("hurry upgrade", ProgressReason.TakingSnapshot, UpgradeRules.Hurry),

        // Cancels the move of a member to a better node if the move cannot succeed, or if a member needs repair. This
        // rule precedes "finish joining", because the move's joining member would block the repair.
        new("cancel move", ProgressReason.Repairing, PlacementRules.Cancel),

        // Tests whether the replacement of a failed voter can get a node and a volume. This rule precedes "finish
        // removal", because a voter whose data may be intact is removed only for a replacement that can run.
        new("find a place", ProgressReason.Repairing, VacancyRules.Find),

        // Takes the next step in removing a member. This rule precedes "finish joining", because removing a dead voter
        // first keeps the required quorum small.
        new("finish removal", ProgressReason.Removing, RemovalRules.Continue),

        // Takes the next step in adding a member. This rule precedes "repair" and "scale", which lead to further joins,
        // because only one member may join at a time.
        new("finish joining", ProgressReason.Joining, JoiningRules.Continue),

        // Adds the pod of a healthy voter to the client Service. This is a separate step after the join, because
        // clients must never reach a learner.
        new("add to client service", ProgressReason.Joining, JoiningRules.OpenToClients),

        // Chooses an unhealthy member to leave during a scale-down. This rule precedes "repair", because there is no
        // point in repairing a member that the scale-down can remove.
        new("remove unhealthy member", ProgressReason.Scaling, ScaleRules.RemoveUnhealthy),

        // Waits for, restarts or replaces an unhealthy member. This rule returns an action as long as any member in the
        // phase Ready is unhealthy, so those votes are restored before a planned change starts.
        new("repair", ProgressReason.Repairing, RepairRules.Repair) { IsBarrier = true },

        // Reports that the replacement of a failed voter has nowhere to run. This rule follows "repair", because the
        // wait can take days, and the other members must be repaired meanwhile.
        new("wait for a place", ProgressReason.Repairing, VacancyRules.Await) { IsBarrier = true },

        // Reports a removal that cannot go on, for example because it would cost the quorum. This rule follows
        // "repair", because repairing another member may unblock the removal.
        new("report blocked removal", ProgressReason.Removing, RemovalRules.ReportBlocked),
    ];

    /// <summary>Stage 5 makes the changes that the spec asks for. The rule "repair" has returned null by now, so every
    /// member in the phase Ready is healthy, and one member may be taken out of service.</summary>
    private static readonly PlanRule[] PlannedChanges =
    [
        // Stops the plan while the etcd cluster that is being adopted has a problem. This rule leads its stage, because
        // no scaling may add or remove a member until that problem is fixed.
        new("check etcd members", ProgressReason.Joining, AdoptionRules.AwaitSource),

        // Stops the plan if something other than the operator has changed the membership during a rolling update. This
        // rule precedes "rolling update", because the update must not go on in that case.
        new("check membership", ProgressReason.Rolling, RollingUpdateRules.CompareMembers),

        // Adds a member that the spec asks for if the cluster cannot yet tolerate a stopped voter, or if a voter awaits
        // its replacement. This rule precedes "rolling update", so that the restarts cause no downtime.
        new("scale out for rollout", ProgressReason.Scaling, ScaleRules.GrowToSafety),

        // Reports that an upgrade goes ahead without a snapshot, because no destination is configured. This rule
        // precedes "rolling update", so that the report comes before the first member is upgraded.
        new("skip upgrade snapshot", ProgressReason.Rolling, UpgradeRules.SkipSnapshot),

        // Restarts the next member whose settings are outdated. A seal for a switchover suspends every rollout. The
        // reason is that the new image might be a release that lets a person lift the seal like an ordinary etcd alarm.
        new("rolling update", ProgressReason.Rolling, context =>
            context.Desired.Seal is null ? RollingUpdateRules.Roll(context) : null),

        // Starts to add or remove one member to reach spec.replicas. This rule follows the rules for removals, joins
        // and rolling updates, so that scaling starts only when none of them has a step to take.
        new("scale", ProgressReason.Scaling, ScaleRules.Scale),

        // Reports why a joining member cannot take its next step. The rule "finish joining" returns null in that case,
        // so that the rules between the two can remove the cause. This rule changes nothing.
        new("wait for joining member", ProgressReason.Joining, JoiningRules.AwaitJoin),

        // Removes the original members of an adopted etcd cluster. This rule follows "scale", because the removal needs
        // all of the operator's members to have joined and to be healthy. It also needs the user's request.
        new("finalize adoption", ProgressReason.Finalizing, AdoptionRules.Finalize),

        // Expands the members' volumes to spec.storage.size. This rule is the last of its stage, because an expansion
        // is less urgent than a change of the membership.
        new("expand volumes", ProgressReason.GrowingVolumes, VolumeRules.Grow),
    ];

    /// <summary>Stage 6 reports waits and problems that may last long, and does optional work. These rules come late so
    /// that they never block the repairs and changes of the earlier stages.</summary>
    private static readonly PlanRule[] Report =
    [
        // Reports a full database or full memory that the operator cannot free. This rule follows the planned changes,
        // because they apply the remedies: a larger quota, volume or memory limit.
        new("report full store", ProgressReason.MakingRoom, AlarmRules.ReportFull),

        // Waits until a member's terminating pod has been recreated. Such a pod may still serve, so without this rule
        // the cluster would look ready too early.
        new("wait for terminating pods", ProgressReason.Repairing, ReattachRules.AwaitTermination),

        // Reports what a requested hibernation is waiting for, such as its last snapshot. This wait is separate from
        // the rule "hibernate", so that repairs go on meanwhile.
        new("wait for hibernation", ProgressReason.Hibernating, HibernationRules.Await),

        // Takes the snapshot that must be verified before an upgrade starts. The members keep their version until then,
        // so the earlier rules go on maintaining the cluster.
        new("take upgrade snapshot", ProgressReason.TakingSnapshot, UpgradeRules.TakeSnapshot),

        // Reports that the spec asks for an unsupported change of version. The members keep their version, so the
        // earlier rules go on maintaining the cluster.
        new("reject version", ProgressReason.Rolling, VersionRules.Refuse),

        // Reports a member that runs another version than its image's tag names. The next upgrade would otherwise be
        // checked against the wrong version.
        new("check member version", ProgressReason.Rolling, VersionRules.CompareToDesired),

        // Waits until all members report the same storage version, because an upgrade is complete only then.
        new("check storage version", ProgressReason.Rolling, VersionRules.AwaitData),

        // Waits until all members report the same etcd cluster version, because an upgrade is complete only when they
        // agree on that version as well as on the storage version. This rule also reports a member that is older than
        // the cluster version.
        new("check cluster version", ProgressReason.Rolling, VersionRules.CompareCluster),

        // Defragments a member that has much unused space. This is routine maintenance, so it runs only when no repair,
        // planned change or upgrade needs doing.
        new("defragment", ProgressReason.Defragmenting, MaintenanceRules.Defragment),

        // Reports what a change to TLS is waiting for, such as clients that still use the old protocol. That wait can
        // take days, so it must not block the work of the earlier rules.
        new("wait for TLS change", ProgressReason.SwitchingTls, TlsRules.Await),

        // Reports a volume expansion that is in progress or was refused. An expansion may never finish, so this wait
        // must not block the work of the earlier rules.
        new("wait for expansion", ProgressReason.GrowingVolumes, VolumeRules.AwaitGrowth),

        // Waits for the rest of a member's removal, such as the deletion of its pod and volume. This rule is late,
        // because a pod on a dead node may never terminate, and does no harm once its member is removed.
        new("wait for cleanup", ProgressReason.Removing, RemovalRules.AwaitCleanup),

        // Waits for the pod of a healthy member to become ready. This rule is late, because a failing sidecar can keep
        // a pod unready forever, and must not block other work.
        new("wait for ready pods", ProgressReason.Joining, JoiningRules.AwaitReadiness),

        // Starts to move a member off a node or zone whose loss would cost the quorum. A move is optional, so it starts
        // only when no earlier rule has work to do or anything to wait for.
        new("move member", ProgressReason.Repairing, PlacementRules.Move),

        // Reports that the present spec is invalid. All earlier rules have worked with the last valid spec, so the
        // cluster is still maintained.
        new("report refused spec", ProgressReason.InvalidSpec, LifecycleRules.ReportRefusal),

        // Reports new settings that have failed or are held back. The members keep the settings with which they last
        // served, so the earlier rules go on maintaining the cluster.
        new("report failed rollout", ProgressReason.Rolling, TemplateRules.ReportFailure),

        // Reports the short wait of a promoted cluster for its archive, during which its other members go on joining.
        new("wait for archive", ProgressReason.Recovering, PromotionRules.AwaitArchive),

        // Reports that the cluster refuses writes for a switchover to its standby at another site, or that the standby
        // has replaced it. This rule is late, because such a cluster may be needed again, and is therefore still
        // maintained.
        new("report seal", ProgressReason.Recovering, SourceRules.Report),
    ];

    /// <summary>Stage 7 waits for changes that other parts of the operator apply, so that the cluster is not reported
    /// as ready too early. If the reconciler knows of a problem from outside the plan, it reports that problem instead
    /// of these waits (see <see cref="IsLastResort"/>).</summary>
    private static readonly PlanRule[] Settle =
    [
        new("wait for quota", ProgressReason.GrowingVolumes, SettlingRules.AwaitQuota),
        new("wait for aliases", ProgressReason.Finalizing, SettlingRules.AwaitAliases),
        new("wait for authentication", ProgressReason.SwitchingAuthentication, SettlingRules.AwaitAuthentication),
    ];

    /// <summary>All rules, in the order in which they are evaluated. The first rule that returns an action
    /// wins.</summary>
    public static IReadOnlyList<PlanRule> Order { get; } =
    [
        // The first two stages decide whether the members may run at all, and on which data. No later rule is safe
        // while their work is undone.
        .. Guard.Concat(Form).Select(rule => rule with { IsBarrier = true }),
        .. RegainQuorum, .. FinishChanges, .. PlannedChanges, .. Report, .. Settle,
    ];

    /// <summary>Whether the rule wins only when the members need no action and have no problem. If so, the caller may
    /// report a problem that it has found outside the plan, such as a refused Service, instead of the rule's
    /// result.</summary>
    public static bool IsLastResort(PlanRule rule) => rule == Idle || Settle.Contains(rule);

    /// <summary>Evaluates the planning rules in their order, and returns the first action that a rule chooses, with
    /// that rule. If no rule has an action, the result only reports that the cluster is healthy.</summary>
    public static Decision Explain(DesiredCluster desired, ObservedCluster observed) =>
        GivingWay.Decide(Order.Append(Idle), new PlanContext(desired, observed));

    /// <summary>Returns the status message of a healthy cluster, for which no rule has an action. The message also
    /// mentions new settings that wait for their rollout window, or else a volume that is larger than the spec asks
    /// for, and warns about a cluster of two voters.</summary>
    private static string Summary(PlanContext context)
    {
        bool isDeferred = context.IsRolloutDeferred &&
            (context.Desired.Upgrade is not null || context.Ready.Any(member => member.IsOutdated));
        string? remark = isDeferred
            ? $"Its members get their new settings in the rollout window at {context.Desired.NextWindow:u}."
            : VolumeRules.DescribeOversized(context);
        string summary = remark is not null
            ? $"{Runs}. {remark}"
            : $"{Runs} and matches its spec.";
        return context.Quorum.Voters == 2
            ? $"{summary} Two members tolerate no failure and can block node drains. Set spec.replicas to 3."
            : summary;
    }
}
