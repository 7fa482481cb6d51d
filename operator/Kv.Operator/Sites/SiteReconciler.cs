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

/// <summary>Does a cluster's part in a pair of sites: it runs a standby and reports on it, marks the source as
/// replaced after a promotion, and seals a source. It runs right after each pass of the cluster, and uses what that
/// pass has seen. DESIGN.md explains why the two sites never accept writes at once.</summary>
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
    private const string Notified = "SourceNotified";

    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(1);

    private readonly StandbyKeeper _keeper = new(client, clock);

    private DateTime Now => clock.GetUtcNow().UtcDateTime;

    /// <returns>The requeue delay; null if the cluster's own is enough.</returns>
    /// <exception cref="KubernetesException">The API server rejected a request; retry later.</exception>
    public async Task<TimeSpan?> ReconcileAsync(string @namespace, string name, CancellationToken token)
    {
        V1KvCluster? seen = await cached.FindAsync(@namespace, name, token);
        if (seen is null || clusters.ViewOf(seen) is not { } view || SitePlan.TaskOf(seen, view) == SiteTask.None)
            return null;

        // The cache may be behind, and a seal must never reach a cluster that was created again.
        V1KvCluster? cluster = await client.GetAsync<V1KvCluster>(name, @namespace, token);
        if (cluster is null || cluster.Uid() != seen.Uid() || cluster.Status.ObservedUid != cluster.Uid())
            return null;

        var layout = new ClusterLayout(cluster, defaults);
        view = new PlanContext(view.Desired, view.Observed with { Record = RecordConverter.Read(cluster.Status) });
        return SitePlan.TaskOf(cluster, view) switch
        {
            SiteTask.KeepSeal => await KeepSealAsync(cluster, view, token),
            SiteTask.StandBy => await StandByAsync(layout, view, token),
            SiteTask.Yield => await YieldAsync(layout, view, token),
            SiteTask.NotifySource => await NotifySourceAsync(layout, token),
            _ => null,
        };
    }

    private async Task<TimeSpan?> KeepSealAsync(V1KvCluster cluster, PlanContext view, CancellationToken token)
    {
        await new SourceSealKeeper(client, calls, events).KeepAsync(cluster, view, clusters.VoterOf(cluster), token);
        return view.Observed.Record.Hibernation is null ? Soon : null;
    }

    private async Task<TimeSpan?> StandByAsync(ClusterLayout layout, PlanContext view, CancellationToken token)
    {
        // With cached claims, a standby could get a second volume.
        V1PersistentVolumeClaim[] claims =
            [.. await new LiveObjects(client).VolumesOfAsync(layout.Namespace, layout.Name, token)];
        ObservedVolume[] volumes = [.. claims.Select(claim => ObservedStateReader.Read(claim, layout))];
        view = new PlanContext(view.Desired, view.Observed with { Volumes = volumes });
        if (StandbyRules.StandBy(view) is not ClusterAction.Nothing)
            return null;

        ObservedVolume? volume = StandbyRules.VolumeOf(view);
        KeptPod kept = await KeepObjectsAsync(layout, view, claims, token);
        ReportingStandby? standby = await AskAsync(kept.Current ?? kept.Predecessor, volume, token);

        var mover = new StandbyMover(client, events, clock);
        VolumeStep step = await mover.DecideAsync(layout, view, standby, token);
        if (await FindRefusalAsync(mover.TakeAsync(step, layout, view, token)) is { } refusal)
            kept = kept with { Problem = refusal };

        Assessment following =
            kept.Problem is { } problem ? problem : StandbyReport.Assess(layout, standby?.Data);
        Assessment promotable = await new PromotionNeeds(client, clock).CheckAsync(layout, view, standby, token);
        KvStandbyStatus known = (volume is null ? null : layout.Cluster.Status.Standby) ?? new KvStandbyStatus();
        KvStandbyStatus status = step == VolumeStep.Add
            ? new KvStandbyStatus { SourceId = known.SourceId, RestoreUid = known.RestoreUid }
            : StandbyReport.Merge(known, standby?.Data, Now);
        V1Condition[] conditions =
        [
            ConditionOf(layout, PromotionSteps.Following, following),
            ConditionOf(layout, PromotionSteps.Promotable, promotable),
        ];
        await SaveAsync(layout, status, conditions, token);
        bool isSettling = following.Reason == nameof(StandbyState.Starting) || HasJustBegun(conditions[1]);
        return isSettling ? 2 * Soon : null;
    }

    /// <summary>Most trials take a few seconds.</summary>
    private bool HasJustBegun(V1Condition promotable) =>
        promotable.Reason is PromotionSteps.MemberUntried or PromotionSteps.ArchiveUntried &&
        Now - promotable.LastTransitionTime < TimeSpan.FromMinutes(1);

    private static async Task<Assessment?> FindRefusalAsync(Task change)
    {
        try
        {
            await change;
            return null;
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            return Assessment.Problem("NotAllowed", exception.Status.Message ?? exception.Message);
        }
        catch (BlockedException exception)
        {
            return Assessment.Problem("NotAllowed", exception.Message);
        }
    }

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

            // What the status says about a deleted volume must be gone before the next one exists.
            await _keeper.StopAsync(layout, token);
            if (layout.Cluster.Status.Standby is { Revision: null })
                await _keeper.CreateVolumeAsync(layout, view, token);
        }
    }

    private async Task<ReportingStandby?> AskAsync(V1Pod? pod, ObservedVolume? volume, CancellationToken token)
    {
        if (volume is null || pod?.Status?.PodIP is not { Length: > 0 } address || !StandbyPod.Uses(pod, volume.Member))
            return null;
        StandbyStatus? data = await standbys.AskStandbyAsync(address, token);
        return data is null ? null : new ReportingStandby(pod, volume.Member, data);
    }

    private async Task<TimeSpan?> YieldAsync(ClusterLayout layout, PlanContext view, CancellationToken token)
    {
        await _keeper.StopAsync(layout, token);
        await NoteRevisionAsync(layout, view, token);
        if (view.HasFormed || StandbyRules.VolumeOf(view) is not { } volume)
            return null;

        // A forced promotion may wait for more space.
        string name = ClusterLayout.VolumeNameOf(volume.Member);
        if (await client.GetAsync<V1PersistentVolumeClaim>(name, layout.Namespace, token) is { } claim)
            await _keeper.GrowAsync(layout, claim, token);
        return null;
    }

    /// <summary>The status lags behind the standby. The mark needs the exact revision, after which writes are lost.
    /// </summary>
    private async Task NoteRevisionAsync(ClusterLayout layout, PlanContext view, CancellationToken token)
    {
        if (view.Observed.Record.Recovery is not { Source: RecoverySource.Standby } recovery)
            return;
        V1Pod? member = await client.GetAsync<V1Pod>(recovery.Member, layout.Namespace, token);
        if (SourceNotice.RevisionIn(member) is { } exact)
            await StatusWriter.SaveAsync(client, layout.Cluster, next => next.Status.Standby?.Revision = exact, token);
    }

    // The source's bucket may be down with its region, so this comes after the promotion, and is tried until it works.
    private async Task<TimeSpan?> NotifySourceAsync(ClusterLayout layout, CancellationToken token)
    {
        await _keeper.StopAsync(layout, token);
        if (layout.Cluster.Status.Standby is not { } status)
            return null;

        V1Condition? before = StatusWriter.ConditionOf(layout.Cluster, Notified);
        bool wasPromoted = status.RestoreUid is { } uid && uid == layout.Cluster.Status.LastRecovery?.RestoreUid;
        if ((before is null && !wasPromoted) || layout.Spec.Standby is null)
        {
            await SaveAsync(layout, status: null, [], token);
            return null;
        }

        FolderOutcome outcome = await new FolderJobs(client, clock)
            .RunAsync(SourceNotice.FolderOf(layout), SourceNotice.Build(layout, status), token);
        Assessment assessment = SourceNotice.Assess(outcome, status.SourceId, before);
        await SaveAsync(layout, assessment.IsTrue ? null : status, [ConditionOf(layout, Notified, assessment)], token);
        if (SourceNotice.IsRetryDue(outcome, before, Now) && outcome.Job is { } failed)
            await client.DeleteAsync(failed, "Background", token);
        return assessment.IsTrue ? null : new[] { outcome.Recheck, 5 * Soon }.Min();
    }

    private V1Condition ConditionOf(ClusterLayout layout, string type, Assessment assessment) =>
        StatusWriter.Condition(layout.Cluster, type, assessment.Shorten(), Now);

    private Task SaveAsync(ClusterLayout layout, KvStandbyStatus? status, V1Condition[] own, CancellationToken token) =>
        StatusWriter.SaveAsync(
            client,
            layout.Cluster,
            whole => whole.Standby = status,
            condition => condition.Type is PromotionSteps.Following or PromotionSteps.Promotable or Notified,
            own,
            token);
}
