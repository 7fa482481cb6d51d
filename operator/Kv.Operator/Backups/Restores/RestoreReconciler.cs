using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Sites.Sealing;

namespace Kv.Operator.Backups.Restores;

/// <summary>Takes a cluster's KvRestores through their phases. This controller runs right after each pass of the
/// cluster and uses what that pass has seen. It never touches a member: once a plan is confirmed,
/// <see cref="RecoveryRules"/> carry the plan out, and the cluster's status records the outcome.
/// <code>
/// Pending ─► Preparing ─► AwaitingConfirmation ─► Switching ─► Done
///    └───────────┴────────────────┴───────────────────┴──────► Refused, Failed, Expired or Withdrawn
/// </code></summary>
/// <remarks>A user or <c>kubectl kv restore</c> creates a KvRestore without spec.confirm. This controller records the
/// cluster's state in status.basis and does the dry run while the cluster keeps serving: a Job restores the data onto a
/// new, fenced volume. (Old volumes are only inspected, and <see cref="RecoveryPlans"/> compares the sources for a lost
/// quorum.) The result is status.plan, which has an ID, an expiry time and a summary of what would be lost. The
/// requester confirms by copying that ID to spec.confirm. A premature confirmation is refused, so a reapplied or
/// restored manifest cannot start a restore. The controller repeats its checks and updates observedGeneration; only
/// then does the planner see the confirmation. The planner runs <see cref="RestoreChecks"/> again, stores the recovery
/// in the cluster's status, and stops the members. This controller copies the progress and the outcome from there to
/// the KvRestore. All state is in Kubernetes objects, so a restarted operator continues where it stopped. If the plan
/// has not begun within <see cref="RestoreChecks.PlanLife"/>, or the cluster has departed from the basis, the restore
/// expires: the cluster is unchanged, and the prepared volume is deleted.</remarks>
public sealed class RestoreReconciler(
    IKubernetesClient client,
    IClusterObjects cached,
    ClusterReconciler clusters,
    ISnapshotEvents events,
    OperatorDefaults defaults,
    TimeProvider clock)
{
    private const int MessageLengthMax = 4000;

    private static readonly TimeSpan AtOnce = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(2);

    private readonly LiveObjects _live = new(client);
    private readonly RestorePreparation _preparation = new(client, clock);
    private readonly RestoreJobs _jobs = new(client, clock);

    /// <summary>Advances all KvRestores of a cluster by one step. Before that, it deletes the volumes that were
    /// prepared for restores which have ended. If the caches show no such work, it makes no request to the API
    /// server.</summary>
    /// <returns>The requeue delay; null for no requeue.</returns>
    /// <exception cref="KubernetesException">The API server rejected a request; retry later.</exception>
    public async Task<TimeSpan?> ReconcileAsync(string @namespace, string name, CancellationToken cancellationToken)
    {
        if (await cached.FindAsync(@namespace, name, cancellationToken) is not { } seen ||
            clusters.ViewOf(seen) is not { } view)
        {
            return null;
        }

        bool hasPreparedVolume = view.Observed.Volumes.Any(volume => volume.PreparedFor is not null);
        if (!hasPreparedVolume)
        {
            IEnumerable<V1KvRestore> known = await cached.RestoresOfAsync(@namespace, name, cancellationToken);
            if (known.All(IsAtRest))
                return null;
        }

        // There is work to do, so read the live objects. The view, which holds what the cluster's last reconcile pass
        // has seen, is valid only for the same KvCluster object, and only with a status that was written for that
        // object.
        V1KvCluster? cluster = await _live.FindAsync(@namespace, name, cancellationToken);
        if (cluster is null || cluster.Uid() != seen.Uid() || cluster.Status.ObservedUid != cluster.Uid())
            return null;

        var layout = new ClusterLayout(cluster, defaults);
        view = new PlanContext(view.Desired, view.Observed with { Record = RecordConverter.Read(cluster.Status) });
        IReadOnlyList<V1KvRestore> restores = await _live.RestoresOfAsync(@namespace, name, cancellationToken);
        if (hasPreparedVolume)
        {
            bool isSwitching = view.Observed.Record.Recovery is { Source: not RecoverySource.Survivor };
            bool IsNeeded(string uid) => (isSwitching && uid == view.Observed.Record.Recovery!.RestoreUid) ||
                restores.Any(each => each.Uid() == uid && !RestoreReader.IsOver(each) && !KeepsSurvivor(each));
            await _preparation.SweepAsync(@namespace, name, IsNeeded, cancellationToken);
        }

        return await AdvanceAsync(layout, view, restores, cancellationToken);
    }

    /// <summary>Ends a KvRestore whose cluster does not exist, so that it cannot act on a later cluster of the same
    /// name.</summary>
    public async Task AbandonAsync(V1KvRestore restore, CancellationToken cancellationToken)
    {
        (string @namespace, string name) = (restore.Namespace() ?? "", restore.Spec.Cluster);
        if (IsAtRest(restore))
            return;
        if (await _live.FindAsync(@namespace, name, cancellationToken) is not null)
            return;
        await _preparation.SweepAsync(@namespace, name, uid => uid != restore.Uid(), cancellationToken);
        var step = RestoreStep.Refuse($"There is no KvCluster {name} in this namespace.");
        await SaveAsync(restore, RestoreReader.IsOver(restore) ? null : step, [], cancellationToken);
    }

    /// <summary>Whether a KvRestore has ended and its status is up to date, so that it needs no further work.</summary>
    private static bool IsAtRest(V1KvRestore restore) => RestoreReader.IsOver(restore) &&
        restore.Status.Conditions is not null && restore.Status.ObservedGeneration == restore.Generation();

    /// <summary>Whether a KvRestore's plan rebuilds the cluster from a survivor, and so needs no new volume.</summary>
    private static bool KeepsSurvivor(V1KvRestore restore) =>
        restore.Status.Plan is not null && RestoreReader.SourceOf(restore) == RecoverySource.Survivor;

    /// <summary>Takes each of a cluster's KvRestores one step further, in the order of their queue, and saves their
    /// statuses. The method returns early when a KvRestore changes its phase.</summary>
    /// <param name="view">The cluster as its latest reconcile pass has seen it.</param>
    /// <returns>The requeue delay; null if no KvRestore needs polling.</returns>
    private async Task<TimeSpan?> AdvanceAsync(
        ClusterLayout layout, PlanContext view, IReadOnlyList<V1KvRestore> restores, CancellationToken token)
    {
        List<V1KvRestore> earlier = [];
        TimeSpan? requeueDelay = null;

        // KvRestores that were already allowed to begin, and so have a status.basis, come first. The others follow,
        // oldest first.
        IEnumerable<V1KvRestore> queue = restores
            .Where(each => !IsAtRest(each))
            .OrderBy(each => each.Status.Basis is null)
            .ThenBy(each => each.CreationTimestamp());
        foreach (V1KvRestore restore in queue)
        {
            RestoreStep? step = RestoreReader.IsOver(restore)
                ? null
                : await NextAsync(new RestoreContext(restore, layout, view), earlier, token);
            KvOldVolume[] oldVolumes = step?.Phase == RestorePhase.Done ? OldVolumesOf(layout) : [];
            await SaveAsync(restore, step, oldVolumes, token);
            if (step is null)
                continue;
            if (step.Phase != restore.Status.Phase)
                return AtOnce; // A change of phase may have changed the cluster's status too, so read it again.
            earlier.Add(restore);

            // A plan that waits for a person needs no polling, because the confirmation changes the KvRestore.
            if (step.Phase == RestorePhase.AwaitingConfirmation && !RestoreReader.IsConfirmed(restore))
                continue;

            // A KvRestore that promotes a standby is polled twice as often, to shorten the outage. The source may
            // already be sealed, so that no site takes writes until the promotion is done.
            TimeSpan pause = restore.Spec.From.Standby is null ? Recheck : Recheck / 2;
            if (restore.Status.ObservedGeneration == restore.Generation())
                requeueDelay ??= pause;
            else
                requeueDelay = AtOnce;
        }

        return requeueDelay;
    }

    /// <summary>Does the work that an unfinished KvRestore needs now, and returns its next state. A KvRestore is first
    /// admitted, then its data is prepared, then its plan waits for a person's confirmation, and finally the cluster
    /// switches to the restored data.</summary>
    /// <param name="earlier">The cluster's unfinished KvRestores that are ahead of this KvRestore.</param>
    private async Task<RestoreStep> NextAsync(
        RestoreContext context, IEnumerable<V1KvRestore> earlier, CancellationToken token)
    {
        V1KvRestore restore = context.Restore;

        // A status that was written for another UID, like a confirmation without a plan below, shows that the object
        // was applied again or restored by a backup tool.
        if (restore.Status.ObservedUid is { } uid && uid != restore.Uid())
            return RestoreStep.Refuse(RestoreAdmission.IsCopy);
        if (FollowSwitch(context) is { } followed)
            return followed;
        if (RetiredAnnotation.IsOn(restore))
            return RestoreStep.Refuse(RetiredAnnotation.Explain(context.Layout.Cluster));
        if (!RestoreReader.IsAsked(restore, context.Layout) || context.View.Desired.IsDeleting)
            return new RestoreStep(RestorePhase.Withdrawn, "The request was withdrawn. The cluster was not changed.");
        if (restore is { Spec.Confirm: not null, Status.Plan: null })
            return RestoreStep.Refuse(RestoreAdmission.IsCopy);

        // The basis is the state of the cluster for which the restore is prepared. It is set on admission, and the
        // restore expires if the cluster departs from it.
        if (restore.Status.Basis is null)
            return RestoreAdmission.Check(context, earlier) ?? await AdmitAsync(context, token);
        ObservedRestore observed = RestoreReader.Read(restore);
        if (RestoreChecks.WhyVoid(context.View, observed) is { } why)
            return new RestoreStep(RestorePhase.Expired, $"{why} The restore has changed nothing.");
        if (restore.Status.Plan is not { } plan)
            return await _preparation.AdvanceAsync(context, token);
        return await AwaitConfirmationAsync(context, observed, plan, token);
    }

    /// <summary>Returns the next state of a KvRestore that has a valid plan. The restore fails if its prepared volume
    /// is gone, or if the plan is confirmed and the API server would reject the new member's pod.</summary>
    private async Task<RestoreStep> AwaitConfirmationAsync(
        RestoreContext context, ObservedRestore observed, KvRestorePlan plan, CancellationToken token)
    {
        V1KvRestore restore = context.Restore;
        string claimName = ClusterLayout.VolumeNameOf(observed.Recovery.Member);
        V1PersistentVolumeClaim? claim =
            await client.GetAsync<V1PersistentVolumeClaim>(claimName, restore.Namespace(), token);
        if (claim is null or { Metadata.DeletionTimestamp: not null })
            return RestoreStep.Fail($"The claim {claimName}, which has the restored data, was deleted");

        if (RestoreReader.IsConfirmed(restore) && !KeepsSurvivor(restore))
        {
            RestoreStep? rejected = await _preparation.TryPodAsync(context, observed.Recovery.Member, token);
            if (rejected is not null)
                return rejected;
        }

        if (context.From.Standby is not null && RestoreReader.IsConfirmed(restore) && !context.View.Desired.IsPaused)
            return PromotionSteps.Commit(context);
        string awaited = RestoreChecks.Awaited(context.View, observed.Recovery.Source, observed.NeedsQuorumLoss) ??
            "the operator to begin the restore";
        return new RestoreStep(RestorePhase.AwaitingConfirmation, restore.Spec.Confirm switch
        {
            null => RestorePlans.InstructionOf(plan),
            _ when RestoreReader.IsConfirmed(restore) => $"The plan is confirmed. Waiting for {awaited}.",
            _ => $"spec.confirm names another plan. {RestorePlans.InstructionOf(plan)}",
        });
    }

    /// <summary>Derives a KvRestore's state from the cluster's status, once the cluster has begun to switch to the
    /// restored data, or once the promotion of a standby can no longer be called off.</summary>
    /// <returns>Null if the KvRestore has reached neither of those points.</returns>
    private static RestoreStep? FollowSwitch(RestoreContext context)
    {
        (V1KvRestore restore, ClusterRecord record) = (context.Restore, context.View.Observed.Record);

        // The record is the cluster's status. Its Recovery is the switch that is in progress, and its LastRecovery is
        // the one that has ended last.
        if (record.Recovery?.RestoreUid == restore.Uid())
            return new RestoreStep(RestorePhase.Switching, context.Layout.Cluster.Status.Message ?? "");
        if (RestoreReader.IsCommitted(restore))
        {
            // A committed promotion stays in Switching until the planner begins it, for as long as it still can begin.
            ObservedRestore committed = RestoreReader.Read(restore);
            bool isValid = RestoreChecks.WhyVoid(context.View, committed) is null;
            if (isValid && RestoreChecks.VolumeOf(context.View, committed.Recovery) is not null)
                return new RestoreStep(RestorePhase.Switching, restore.Status.Message ?? "");
        }

        if (record.LastRecovery is not { } last || last.RestoreUid != restore.Uid())
        {
            return restore.Status.Phase == RestorePhase.Switching
                ? new RestoreStep(
                    RestorePhase.Failed,
                    "This restore did not finish, because another restore replaced it or the KvCluster lost its " +
                    "status. Check the KvCluster's status before you restore again.")
                : null;
        }

        if (last.IsRestored && PromotionSteps.AwaitWrites(context) is { } waiting)
            return waiting;
        if (last.IsRestored)
            return new RestoreStep(RestorePhase.Done, last.Outcome);
        bool isWanted = RestoreReader.IsConfirmed(restore) && RestoreReader.IsAsked(restore, context.Layout);
        return new RestoreStep(isWanted ? RestorePhase.Failed : RestorePhase.Withdrawn, last.Outcome);
    }

    /// <summary>Returns the volumes that the cluster's last restore has taken out of use, which the finished KvRestore
    /// lists in its status.</summary>
    private static KvOldVolume[] OldVolumesOf(ClusterLayout layout) =>
    [
        .. (layout.Cluster.Status.OldVolumes ?? [])
            .Where(volume => volume.Recovery == layout.Cluster.Status.LastRecovery?.Number),
    ];

    /// <summary>Takes the first step of a KvRestore that may begin. A promotion, and a recovery that has nothing to
    /// read, go on to their plan. Any other restore enters the phase Preparing, with a basis: the state of the cluster
    /// for which the data is prepared.</summary>
    private async Task<RestoreStep> AdmitAsync(RestoreContext context, CancellationToken token)
    {
        if (context.From.Survivor is not null && new RecoveryPlans(context) is { NeedsReading: false } plans)
            return plans.Next(job: null);
        if (context.From.Standby is not null)
            return await AdmitPromotionAsync(context, token);
        V1KvSnapshot? snapshot = context.From.Snapshot is { Name: var name }
            ? await client.GetAsync<V1KvSnapshot>(name, context.Layout.Namespace, token)
            : null;
        if (RestoreRevision.RefuseTooLow(context, snapshot?.Status.Revision) is { } refusal)
            return refusal;
        string? member = null;
        bool fillsVolume = context.From.Survivor is null
            ? context.From.OldVolumes is null
            : context.Layout.ArchiveDestination is not null;
        if (fillsVolume)
        {
            // Reserve a member number in the cluster's status. The restored data holds its member's name, so no other
            // member may get that number.
            int serial = context.View.NextFreeSerial();
            await StatusWriter.SaveAsync(
                client, context.Layout.Cluster, changed => changed.Status.NextMember = serial + 1, token);
            member = context.View.Desired.MemberName(serial);
        }

        return new RestoreStep(RestorePhase.Preparing, "Preparing the data. The cluster does not change yet.")
        {
            Basis = RestoreAdmission.BasisOf(context, member, snapshot?.Status.Revision, snapshot?.Status.StartedAt),
        };
    }

    /// <summary>Begins a KvRestore that promotes a standby. The method notes the promotion in the cluster's status, and
    /// returns the plan for a person to confirm. A switchover first waits for new trials of the standby's site.
    /// </summary>
    private async Task<RestoreStep> AdmitPromotionAsync(RestoreContext context, CancellationToken token)
    {
        string member = StandbyRules.VolumeOf(context.View)!.Member;
        await StatusWriter.SaveAsync(client, context.Layout.Cluster, changed => RecordPromotion(changed.Status), token);
        return PromotionSteps.AwaitTrials(context) ?? PromotionSteps.Plan(context, member);

        // Reserves the number in the name of the standby's first member, and names the KvRestore in the cluster's
        // status unless the promotion is a drill. A new switchover also resets the condition Promotable, so that it
        // cannot rely on earlier trials of the standby's site.
        void RecordPromotion(KvClusterStatus status)
        {
            PromotionMode? mode = context.From.Standby!.Mode;
            if (mode == PromotionMode.Switchover && status.Standby!.RestoreUid != context.Restore.Uid())
            {
                var untried = Assessment.False(PromotionSteps.MemberUntried, PromotionSteps.TrialsBegin);
                V1Condition condition = StatusWriter.Condition(
                    context.Layout.Cluster, PromotionSteps.Promotable, untried, context.View.Now.UtcDateTime);
                status.Conditions =
                    ConditionList.Replace(status.Conditions, each => each.Type == condition.Type, [condition]);
            }

            status.NextMember = Math.Max(status.NextMember ?? 0, context.View.Desired.SerialOf(member) + 1);
            status.Standby!.RestoreUid = mode == PromotionMode.Drill ? null : context.Restore.Uid();
        }
    }

    /// <summary>Writes a KvRestore's status. If the phase changes, this method also publishes an event, and deletes the
    /// restore's Jobs once the preparation is over.</summary>
    /// <param name="step">The next state; null for a restore that has already ended, whose conditions are only
    /// refreshed.</param>
    private async Task SaveAsync(
        V1KvRestore restore, RestoreStep? step, KvOldVolume[] oldVolumes, CancellationToken token)
    {
        V1KvRestore changed = KubernetesJson.Clone(restore);
        KvRestoreStatus status = changed.Status;
        status.ObservedGeneration = restore.Generation();
        DateTime now = clock.GetUtcNow().UtcDateTime;
        if (step is not null)
        {
            status.Phase = step.Phase;
            status.Message = step.Message[..Math.Min(step.Message.Length, MessageLengthMax)];
            (status.Basis, status.Plan) = (step.Basis ?? status.Basis, step.Plan ?? status.Plan);
            (status.ObservedUid, status.StartedAt) = (restore.Uid(), status.StartedAt ?? now);
            status.EndedAt = RestoreReader.IsOver(changed) ? now : null;
            status.OldVolumes = oldVolumes.Length > 0 ? oldVolumes : null;
            if (CallsOffSwitchover(restore, step.Phase))
                status.UnsealKey = SealRequest.KeyOf(restore);
        }

        status.Conditions = RestoreConditions.Of(changed, now);
        if (KubernetesJson.Serialize(status) != KubernetesJson.Serialize(restore.Status))
            await client.PatchStatusAsync(restore, changed, token);
        if (step is null || step.Phase == restore.Status.Phase)
            return;
        bool isWarning = step.Phase is RestorePhase.Refused or RestorePhase.Failed or RestorePhase.Expired;
        events.Publish(restore, isWarning, step.Phase.ToString(), step.Message);
        if (step.Phase > RestorePhase.Preparing)
            await _jobs.DeleteAsync(restore.Namespace(), restore.Uid(), token);
    }

    /// <summary>Whether the next phase ends a switchover that has not been committed. Only in that case may the
    /// KvRestore show the key that lifts the source's seal, because otherwise both sites could take writes. The status
    /// must have been written for this very object, because a status that a backup tool has copied from another object
    /// proves nothing.</summary>
    private static bool CallsOffSwitchover(V1KvRestore restore, RestorePhase next)
    {
        bool isUndecided = restore.Status is { Phase: RestorePhase.AwaitingConfirmation, Plan.SealRequest: not null };
        bool ends =
            next is RestorePhase.Refused or RestorePhase.Failed or RestorePhase.Expired or RestorePhase.Withdrawn;
        return isUndecided && ends && restore.Status.ObservedUid == restore.Uid();
    }
}
