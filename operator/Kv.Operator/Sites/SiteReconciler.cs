using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Restores;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Members;
using Kv.Operator.Resources.ToolPods;
using Kv.Operator.Sites.Promotions;
using Kv.Operator.Sites.Sealing;
using Kv.Operator.Sites.Standbys;

namespace Kv.Operator.Sites;

/// <summary>Does the work of a cluster that is one of a pair of sites. The source is the cluster that serves the
/// clients. Its standby is a cluster without members at another site, which replays the source's archive so that it can
/// be promoted to serve in the source's place. This reconciler runs a standby and reports its state, notifies the
/// source after a promotion, and seals a source. It runs right after each reconcile pass of the cluster, and uses what
/// that pass has seen. DESIGN.md explains why the two sites never accept writes at once.</summary>
public sealed class SiteReconciler(
    IKubernetesClient client,
    IClusterObjects cached,
    ClusterReconciler clusters,
    IMemberClient calls,
    IStandbyClient standbys,
    ISnapshotEvents events,
    OperatorDefaults defaults,
    TimeProvider clock)
{
    private const string Notified = StoredNoticeAttempts.ConditionType;

    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(1);

    private readonly StandbyKeeper _keeper = new(client, clock);

    private DateTime Now => clock.GetUtcNow().UtcDateTime;

    /// <summary>Does the next piece of work for a cluster that is a source or a standby. For any other cluster, this
    /// method reads only the caches.</summary>
    /// <returns>The delay after which this method should run again; null if the cluster's next regular pass is soon
    /// enough.</returns>
    /// <exception cref="KubernetesException">The API server rejected a request; retry later.</exception>
    public async Task<TimeSpan?> ReconcileAsync(string @namespace, string name, CancellationToken token)
    {
        V1KvCluster? cachedCluster = await cached.FindAsync(@namespace, name, token);
        if (cachedCluster is null || clusters.ViewOf(cachedCluster) is not { } view)
            return null;
        if (SitePlan.TaskOf(cachedCluster, view) == SiteTask.None)
            return null;

        // The KvCluster is read again from the API server, because the cache may be stale. A seal must never reach a
        // cluster that was deleted and created again under the same name.
        V1KvCluster? cluster = await client.GetAsync<V1KvCluster>(name, @namespace, token);
        if (cluster is null || cluster.Uid() != cachedCluster.Uid() || cluster.Status.ObservedUid != cluster.Uid())
            return null;

        var layout = new ClusterLayout(cluster, defaults);
        view = new PlanContext(view.Desired, view.Observed with { Record = RecordConverter.Read(cluster.Status) });
        return SitePlan.TaskOf(cluster, view) switch
        {
            SiteTask.KeepSeal => await KeepSealAsync(cluster, view, token),
            SiteTask.StandBy => await StandByAsync(layout, view, token),
            SiteTask.Yield => await YieldAsync(layout, view, token),
            SiteTask.NotifySource => await NotifySourceAsync(layout, view, token),
            _ => null,
        };
    }

    /// <summary>Takes the next step in setting or lifting the cluster's seal. Returns the requeue delay, which is null
    /// while the cluster hibernates.</summary>
    private async Task<TimeSpan?> KeepSealAsync(V1KvCluster cluster, PlanContext view, CancellationToken token)
    {
        await new SourceSealKeeper(client, calls, events).KeepAsync(cluster, view, clusters.VoterOf(cluster), token);
        return view.Observed.Record.Hibernation is null ? Soon : null;
    }

    /// <summary>Runs one pass for a standby. The pass keeps the standby's volume and pod, asks the pod for its report,
    /// moves the standby off a dead node, and saves status.standby and the conditions Following and Promotable.
    /// </summary>
    /// <returns>A short requeue delay while the pod or a test of the site is starting; otherwise null.</returns>
    private async Task<TimeSpan?> StandByAsync(ClusterLayout layout, PlanContext view, CancellationToken token)
    {
        // The claims are read from the API server, because a stale cache could miss the standby's volume and cause a
        // second volume to be created.
        V1PersistentVolumeClaim[] claims =
            [.. await new LiveObjects(client).VolumesOfAsync(layout.Namespace, layout.Name, token)];
        ObservedVolume[] volumes = [.. claims.Select(claim => ObservedStateReader.Read(claim, layout))];
        view = new PlanContext(view.Desired, view.Observed with { Volumes = volumes });

        // If the planner's rule for standbys has an action or a problem of its own, that comes first.
        if (StandbyRules.StandBy(view) is not ClusterAction.Nothing)
            return null;

        ObservedVolume? volume = StandbyRules.VolumeOf(view);
        KeptPod kept = await KeepObjectsAsync(layout, view, claims, token);
        ReportingStandby? standby = await AskAsync(kept.Current ?? kept.Predecessor, volume, token);

        var mover = new StandbyMover(client, events, clock);
        VolumeStep step = await mover.DecideAsync(layout, view, standby, token);
        if (await FindRefusalAsync(mover.TakeAsync(step, layout, view, token)) is { } refusal)
            kept = kept with { Problem = refusal };

        Assessment following = kept.Problem ?? StandbyReport.Assess(layout, standby?.Data);
        Assessment promotable = await new PromotionNeeds(client, clock).CheckAsync(layout, view, standby, token);

        // The status must not go on describing a volume that is gone, or that the standby is leaving.
        KvStandbyStatus known = (volume is null ? null : layout.Cluster.Status.Standby) ?? new KvStandbyStatus();
        KvStandbyStatus status = step == VolumeStep.Add
            ? new KvStandbyStatus { SourceId = known.SourceId, RestoreUid = known.RestoreUid }
            : StandbyReport.Merge(known, standby?.Data, Now);
        V1Condition followingCondition = ConditionOf(layout, PromotionSteps.Following, following);
        V1Condition promotableCondition = ConditionOf(layout, PromotionSteps.Promotable, promotable);
        await SaveAsync(layout, status, [followingCondition, promotableCondition], token);

        bool isSettling = following.Reason == nameof(StandbyState.Starting) || HasTrialJustBegun(promotableCondition);
        return isSettling ? 2 * Soon : null;
    }

    /// <summary>Whether the condition Promotable has been waiting for less than a minute on a trial. Most trials take
    /// only a few seconds, so the caller checks again soon.</summary>
    private bool HasTrialJustBegun(V1Condition promotable) =>
        promotable.Reason is PromotionSteps.MemberUntried or PromotionSteps.ArchiveUntried &&
        Now - promotable.LastTransitionTime < TimeSpan.FromMinutes(1);

    /// <summary>Awaits a change to Kubernetes objects. Returns the problem if the change was refused by the API server
    /// or blocked by the operator's own checks, and null if it succeeded.</summary>
    private static async Task<Assessment?> FindRefusalAsync(Task change)
    {
        try
        {
            await change;
            return null;
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            return Assessment.Problem(Reasons.NotAllowed, exception.Status.Message ?? exception.Message);
        }
        catch (BlockedException exception)
        {
            return Assessment.Problem(Reasons.NotAllowed, exception.Message);
        }
    }

    /// <summary>Keeps the volume and the pod of a standby. With a volume, the method creates or replaces the pod and
    /// grows the volume if needed. Without one, it stops the pod and creates the volume.</summary>
    /// <returns>The standby's pod, if there is one, and any problem, such as a request that the API server
    /// refused.</returns>
    private async Task<KeptPod> KeepObjectsAsync(
        ClusterLayout layout, PlanContext view, V1PersistentVolumeClaim[] claims, CancellationToken token)
    {
        var kept = new KeptPod();
        Assessment? refusal = await FindRefusalAsync(KeepAsync());
        return refusal is null ? kept : kept with { Problem = refusal };

        async Task KeepAsync()
        {
            if (StandbyRules.VolumeOf(view) is { } volume)
            {
                kept = await _keeper.KeepAsync(layout, volume.Member, token);
                await _keeper.GrowAsync(layout, claims.First(claim => claim.Uid() == volume.Uid), token);
                return;
            }

            // The standby has no volume, so any pod that it still has belongs to a deleted volume, and is stopped.
            await _keeper.StopAsync(layout, token);

            // The standby's new volume is created only after a pass has cleared the revision in status.standby, because
            // the revision that a deleted volume had reached must not be taken for that of the new, empty volume.
            if (layout.Cluster.Status.Standby is { Revision: null })
                await _keeper.CreateVolumeAsync(layout, view, token);
        }
    }

    /// <summary>Asks the standby's pod for its report. Returns null if no pod with an address uses the given volume, or
    /// if the pod does not answer.</summary>
    private async Task<ReportingStandby?> AskAsync(V1Pod? pod, ObservedVolume? volume, CancellationToken token)
    {
        if (volume is null || pod?.Status?.PodIP is not { Length: > 0 } address)
            return null;
        if (!StandbyPod.Uses(pod, volume.Member))
            return null;
        StandbyStatus? data = await standbys.AskStandbyAsync(address, token);
        return data is null ? null : new ReportingStandby(pod, volume.Member, data);
    }

    /// <summary>Stops the standby's pod while the standby is promoted, so that the first member can use its volume.
    /// </summary>
    private async Task<TimeSpan?> YieldAsync(ClusterLayout layout, PlanContext view, CancellationToken token)
    {
        // The note precedes the stop of the standby's pod, so the promoted cluster never serves without it.
        KvClusterStatus status = layout.Cluster.Status;
        if (status.Standby is { RestoreUid: { } uid } promoted && uid == status.Recovery?.RestoreUid)
            await new NoticeDebt(client, layout).KeepAsync(promoted, token);
        await _keeper.StopAsync(layout, token);
        await NoteRevisionAsync(layout, view, token);
        if (view.HasFormed || StandbyRules.VolumeOf(view) is not { } volume)
            return null;

        // The volume must still be able to grow, because a forced promotion of the standby may be waiting for more
        // space.
        string name = ClusterLayout.VolumeNameOf(volume.Member);
        if (await client.GetAsync<V1PersistentVolumeClaim>(name, layout.Namespace, token) is { } claim)
            await _keeper.GrowAsync(layout, claim, token);
        return null;
    }

    /// <summary>Copies the exact revision at which the standby was promoted from the first member's pod into the
    /// status, whose own figure lags behind. The notice that tells the source cluster that it is replaced needs the
    /// exact revision, because the source's writes after that revision are lost.</summary>
    private async Task NoteRevisionAsync(ClusterLayout layout, PlanContext view, CancellationToken token)
    {
        if (view.Observed.Record.Recovery is not { Source: RecoverySource.Standby } recovery)
            return;
        V1Pod? member = await client.GetAsync<V1Pod>(recovery.Member, layout.Namespace, token);
        if (SourceNotice.RevisionIn(member) is { } exact)
            await StatusWriter.SaveAsync(client, layout.Cluster, next => next.Status.Standby?.Revision = exact, token);
    }

    /// <summary>Runs the Job that writes the source notice for this promoted standby, and clears status.standby when
    /// that is done. The source's bucket may be down together with its region, so the notice is written after the
    /// promotion, and is retried until it succeeds.</summary>
    private async Task<TimeSpan?> NotifySourceAsync(ClusterLayout layout, PlanContext view, CancellationToken token)
    {
        await _keeper.StopAsync(layout, token);
        KvStandbyStatus? noted = NoticeDebt.Parse(SitePlan.NoticeDebtOf(view));
        if ((layout.Cluster.Status.Standby ?? noted) is not { } status)
            return null;

        var debt = new NoticeDebt(client, layout);
        var before = StoredNoticeAttempts.Read(layout.Cluster);

        // status.standby names the KvRestore of a promotion unless that is a drill, which leaves the source alone.
        bool wasPromoted = status.RestoreUid is { } uid && uid == layout.Cluster.Status.LastRecovery?.RestoreUid;
        bool isNoticeDue = wasPromoted || before is not null || noted is not null;
        if (!isNoticeDue || layout.Spec.Standby is null)
        {
            await debt.KeepAsync(promoted: null, token);
            await SaveAsync(layout, status: null, [], token);
            return null;
        }

        FolderOutcome outcome = await new FolderJobs(client, clock)
            .RunAsync(SourceNotice.FolderOf(layout), SourceNotice.Build(layout, status), token);
        Assessment assessment = SourceNotice.Assess(outcome, status.SourceId, before);
        await debt.KeepAsync(assessment.IsTrue ? null : status, token);
        await SaveAsync(layout, assessment.IsTrue ? null : status, [ConditionOf(layout, Notified, assessment)], token);
        if (SourceNotice.IsRetryDue(outcome, before, Now) && outcome.Job is { } failed)
            await client.DeleteAsync(failed, "Background", token);
        return assessment.IsTrue ? null : new[] { outcome.Recheck, 5 * Soon }.Min();
    }

    private V1Condition ConditionOf(ClusterLayout layout, string type, Assessment assessment) =>
        StatusWriter.Condition(layout.Cluster, type, assessment.Shorten(), Now);

    /// <summary>Saves status.standby together with the conditions Following, Promotable and SourceNotified, and leaves
    /// the other conditions in place.</summary>
    /// <param name="status">The standby's state; null to remove status.standby.</param>
    /// <param name="own">The new values of those three conditions. One that is not given is removed.</param>
    private Task SaveAsync(ClusterLayout layout, KvStandbyStatus? status, V1Condition[] own, CancellationToken token) =>
        StatusWriter.SaveAsync(
            client,
            layout.Cluster,
            whole => whole.Standby = status,
            condition => condition.Type is PromotionSteps.Following or PromotionSteps.Promotable or Notified,
            own,
            token);
}
