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

/// <summary>Takes a cluster's KvRestores through their phases. It runs right after each pass of the cluster and uses
/// what that pass has seen. It never touches a member: once a plan is confirmed, <see cref="RecoveryRules"/> carry it
/// out, and the cluster's status says how that has ended.
/// <code>
/// Pending ─► Preparing ─► AwaitingConfirmation ─► Switching ─► Done
///    └───────────┴────────────────┴───────────────────┴──────► Refused, Failed, Expired or Withdrawn
/// </code></summary>
/// <remarks>A user, <c>kubectl kv restore</c> or <see cref="RecoverAnnotation"/> creates a KvRestore without
/// spec.confirm. This controller records the cluster's state in status.basis and does the dry run while the cluster
/// keeps serving: a Job restores the data onto a new, fenced volume. (Old volumes are only inspected, and a survivor
/// needs no Job.) The result is status.plan, which has an ID, an expiry time and a summary of what would be lost. The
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
    private readonly RecoverAnnotation _annotation = new(client, events);
    private readonly RestorePreparation _preparation = new(client, clock);
    private readonly RestoreJobs _jobs = new(client, clock);

    /// <returns>The requeue delay; null for no requeue.</returns>
    /// <exception cref="KubernetesException">The API server rejected a request; retry later.</exception>
    public async Task<TimeSpan?> ReconcileAsync(string @namespace, string name, CancellationToken cancellationToken)
    {
        if (await cached.FindAsync(@namespace, name, cancellationToken) is not { } seen ||
            clusters.ViewOf(seen) is not { } view)
        {
            return null;
        }

        bool hasVolume = view.Observed.Volumes.Any(volume => volume.PreparedFor is not null);
        bool hasWork = hasVolume || view.Desired.Request is not null || seen.Status.RecoverRequest?.Value is not null ||
            !(await cached.RestoresOfAsync(@namespace, name, cancellationToken)).All(IsAtRest);
        if (!hasWork || await _live.FindAsync(@namespace, name, cancellationToken) is not { } cluster ||
            cluster.Uid() != seen.Uid() || cluster.Status.ObservedUid != cluster.Uid())
        {
            return null;
        }

        var layout = new ClusterLayout(cluster, defaults);
        view = new PlanContext(view.Desired, view.Observed with { Record = RecordConverter.Read(cluster.Status) });
        IReadOnlyList<V1KvRestore> restores = await _live.RestoresOfAsync(@namespace, name, cancellationToken);
        if (await _annotation.KeepAsync(layout, view, restores, cancellationToken))
            return AtOnce;
        if (hasVolume)
        {
            bool IsNeeded(string uid) => uid == view.Observed.Record.Recovery?.RestoreUid ||
                restores.Any(each => each.Uid() == uid && !RestoreReader.IsOver(each));
            await _preparation.SweepAsync(@namespace, name, IsNeeded, cancellationToken);
        }

        return await AdvanceAsync(layout, view, restores, cancellationToken);
    }

    /// <summary>Ends a KvRestore whose cluster does not exist, so that it cannot act on a later cluster of the same
    /// name.</summary>
    public async Task AbandonAsync(V1KvRestore restore, CancellationToken cancellationToken)
    {
        (string space, string name) = (restore.Namespace() ?? "", restore.Spec.Cluster);
        if (IsAtRest(restore) || await _live.FindAsync(space, name, cancellationToken) is not null)
            return;
        await _preparation.SweepAsync(space, name, uid => uid != restore.Uid(), cancellationToken);
        var step = RestoreStep.Refuse($"There is no KvCluster {name} in this namespace.");
        await SaveAsync(restore, RestoreReader.IsOver(restore) ? null : step, [], cancellationToken);
    }

    private static bool IsAtRest(V1KvRestore restore) => RestoreReader.IsOver(restore) &&
        restore.Status.Conditions is not null && restore.Status.ObservedGeneration == restore.Generation();

    private async Task<TimeSpan?> AdvanceAsync(
        ClusterLayout layout, PlanContext view, IReadOnlyList<V1KvRestore> restores, CancellationToken token)
    {
        List<V1KvRestore> earlier = [];
        TimeSpan? again = null;
        foreach (V1KvRestore restore in restores.Where(each => !IsAtRest(each))
            .OrderBy(each => each.Status.Basis is null).ThenBy(each => each.CreationTimestamp()))
        {
            RestoreStep? step = RestoreReader.IsOver(restore)
                ? null
                : await NextAsync(new RestoreContext(restore, layout, view), earlier, token);
            KvOldVolume[] old = step?.Phase == RestorePhase.Done ? OldVolumesOf(layout) : [];
            await SaveAsync(restore, step, old, token);
            if (step is null)
                continue;
            if (step.Phase != restore.Status.Phase)
                return AtOnce; // The cluster's status may have changed too.
            earlier.Add(restore);
            TimeSpan pause = restore.Spec.From.Standby is null ? Recheck : Recheck / 2; // The source may be sealed.
            if (step.Phase != RestorePhase.AwaitingConfirmation || RestoreReader.IsConfirmed(restore))
                again = restore.Status.ObservedGeneration == restore.Generation() ? again ?? pause : AtOnce;
        }

        return again;
    }

    private async Task<RestoreStep> NextAsync(
        RestoreContext context, IEnumerable<V1KvRestore> earlier, CancellationToken token)
    {
        V1KvRestore restore = context.Restore;
        if (restore.Status.ObservedUid is { } uid && uid != restore.Uid())
            return RestoreStep.Refuse(RestoreAdmission.IsCopy);
        if (FollowSwitch(context) is { } followed)
            return followed;
        if (!RestoreReader.IsAsked(restore, context.Layout) || context.View.Desired.IsDeleting)
            return new RestoreStep(RestorePhase.Withdrawn, "The request was withdrawn. The cluster was not changed.");
        if (restore is { Spec.Confirm: not null, Status.Plan: null })
            return RestoreStep.Refuse(RestoreAdmission.IsCopy);
        if (restore.Status.Basis is null)
            return RestoreAdmission.Check(context, earlier) ?? await AdmitAsync(context, token);
        ObservedRestore observed = RestoreReader.Read(restore);
        if (RestoreChecks.WhyVoid(context.View, observed) is { } why)
            return new RestoreStep(RestorePhase.Expired, $"{why} The restore has changed nothing.");
        if (restore.Status.Plan is not { } plan)
            return await _preparation.AdvanceAsync(context, token);
        string claim = ClusterLayout.VolumeNameOf(observed.Recovery.Member);
        if (await client.GetAsync<V1PersistentVolumeClaim>(claim, restore.Namespace(), token) is
            null or { Metadata.DeletionTimestamp: not null })
        {
            return RestoreStep.Fail($"The claim {claim}, which has the restored data, was deleted");
        }

        if (RestoreReader.IsConfirmed(restore) && context.From.Survivor is null &&
            await _preparation.TryPodAsync(context, observed.Recovery.Member, token) is { } rejected)
        {
            return rejected;
        }

        if (context.From.Standby is not null && RestoreReader.IsConfirmed(restore) && !context.View.Desired.IsPaused)
            return PromotionSteps.Commit(context);
        string awaited = RestoreChecks.Awaited(context.View, observed.Recovery.Source, observed.NeedsQuorumLoss) ??
            "the cluster to begin";
        return new RestoreStep(RestorePhase.AwaitingConfirmation, restore.Spec.Confirm switch
        {
            null => RestorePlans.InstructionOf(plan),
            _ when RestoreReader.IsConfirmed(restore) => $"The plan is confirmed. Waiting for {awaited}.",
            _ => $"spec.confirm names another plan. {RestorePlans.InstructionOf(plan)}",
        });
    }

    /// <summary>Null if the cluster has not begun the restore.</summary>
    private static RestoreStep? FollowSwitch(RestoreContext context)
    {
        (V1KvRestore restore, ClusterRecord record) = (context.Restore, context.View.Observed.Record);
        if (record.Recovery?.RestoreUid == restore.Uid())
            return new RestoreStep(RestorePhase.Switching, context.Layout.Cluster.Status.Message ?? "");
        if (RestoreReader.IsCommitted(restore) && RestoreReader.Read(restore) is var due &&
            RestoreChecks.WhyVoid(context.View, due) is null &&
            RestoreChecks.VolumeOf(context.View, due.Recovery) is not null)
        {
            return new RestoreStep(RestorePhase.Switching, restore.Status.Message ?? "");
        }

        if (record.LastRecovery is not { } last || last.RestoreUid != restore.Uid())
        {
            return restore.Status.Phase == RestorePhase.Switching
                ? new RestoreStep(RestorePhase.Failed, "Another restore replaced it, or the cluster lost its status.")
                : null;
        }

        if (last.IsRestored && PromotionSteps.AwaitWrites(context) is { } waiting)
            return waiting;
        bool isWanted = RestoreReader.IsConfirmed(restore) && RestoreReader.IsAsked(restore, context.Layout);
        return new RestoreStep(
            last.IsRestored ? RestorePhase.Done : isWanted ? RestorePhase.Failed : RestorePhase.Withdrawn,
            last.Outcome);
    }

    private static KvOldVolume[] OldVolumesOf(ClusterLayout layout) =>
    [
        .. (layout.Cluster.Status.OldVolumes ?? [])
            .Where(volume => volume.Recovery == layout.Cluster.Status.LastRecovery?.Number),
    ];

    private async Task<RestoreStep> AdmitAsync(RestoreContext context, CancellationToken token)
    {
        if (context.From.Survivor is not null)
            return RestorePlans.OfSurvivor(context);
        if (context.From.Standby is not null)
            return await AdmitPromotionAsync(context, token);
        V1KvSnapshot? snapshot = context.From.Snapshot is { Name: var name }
            ? await client.GetAsync<V1KvSnapshot>(name, context.Layout.Namespace, token)
            : null;
        if (RestoreRevision.RefuseTooLow(context, snapshot?.Status.Revision) is { } refusal)
            return refusal;
        string? member = null;
        if (context.From.OldVolumes is null)
        {
            // The restored data holds its member's name, so no other member may get that number.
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

    private async Task<RestoreStep> AdmitPromotionAsync(RestoreContext context, CancellationToken token)
    {
        string member = StandbyRules.VolumeOf(context.View)!.Member;
        await StatusWriter.SaveAsync(client, context.Layout.Cluster, changed => Note(changed.Status), token);
        return PromotionSteps.AwaitTrials(context) ?? PromotionSteps.Plan(context, member);

        void Note(KvClusterStatus status)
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

    /// <param name="step">Null for a restore that has already ended.</param>
    private async Task SaveAsync(V1KvRestore restore, RestoreStep? step, KvOldVolume[] old, CancellationToken token)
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
            status.OldVolumes = old.Length > 0 ? old : null;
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

    /// <summary>Whether a switchover ends before it has committed. Only then may it show the key that lets the source
    /// write again. A status that a backup tool has copied from another object proves nothing.</summary>
    private static bool CallsOffSwitchover(V1KvRestore restore, RestorePhase next)
    {
        bool isUndecided = restore.Status is { Phase: RestorePhase.AwaitingConfirmation, Plan.SealRequest: not null };
        bool ends =
            next is RestorePhase.Refused or RestorePhase.Failed or RestorePhase.Expired or RestorePhase.Withdrawn;
        return isUndecided && ends && restore.Status.ObservedUid == restore.Uid();
    }
}
