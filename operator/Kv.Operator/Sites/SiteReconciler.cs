using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Archives;
using Kv.Operator.Members;
using Kv.Operator.Objects;
using Kv.Operator.Observing;
using Kv.Operator.Planning;
using Kv.Operator.Planning.Rules;
using Kv.Operator.Reconciling;
using Kv.Operator.Restores;
using Kv.Operator.Snapshots;
using Finding = (string Status, string Reason, string Message);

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
    private const int MessageLengthMax = 1500;

    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(1);

    /// <summary>How often the moment in the status advances, which limits the writes to the API server.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(30);

    private readonly StandbyKeeper _keeper = new(client);

    /// <returns>The requeue delay; null if the cluster's own is enough.</returns>
    /// <exception cref="KubernetesException">The API server rejected a request; retry later.</exception>
    public async Task<TimeSpan?> ReconcileAsync(string @namespace, string name, CancellationToken token)
    {
        if (await cached.FindAsync(@namespace, name, token) is not { } seen || clusters.ViewOf(seen) is not { } view ||
            view.Desired is not { IsPaused: false, Problem: null } ||
            !(view.Desired.IsStandby || seen.Status.Standby is not null || SealKeeper.HasWork(seen, view) ||
                (!view.HasFormed && SiteRules.VolumeOf(view) is not null)) ||
            await client.GetAsync<V1KvCluster>(name, @namespace, token) is not { } cluster ||
            cluster.Uid() != seen.Uid() || cluster.Status.ObservedUid != cluster.Uid() || view.Desired.IsDeleting)
        {
            return null;
        }

        var layout = new ClusterLayout(cluster, defaults);
        view = new PlanContext(view.Desired, view.Observed with { Record = StatusRecord.Read(cluster.Status) });
        if (SealKeeper.HasWork(cluster, view))
        {
            await new SealKeeper(client, calls, events).KeepAsync(cluster, view, clusters.VoterOf(cluster), token);
            return Soon;
        }

        if (!view.HasFormed && cluster.Status.Recovery is null)
            return await StandByAsync(layout, view, token);
        await _keeper.StopAsync(layout, token);

        // A forced promotion may wait for more space.
        if (!view.HasFormed && SiteRules.VolumeOf(view) is { } volume && await client.GetAsync<V1PersistentVolumeClaim>(
            ClusterLayout.VolumeNameOf(volume.Member), @namespace, token) is { } claim)
        {
            await _keeper.GrowAsync(layout, claim, token);
        }

        return cluster.Status is { Standby: not null, Recovery: null } ? await NotifyAsync(layout, token) : null;
    }

    private async Task<TimeSpan?> StandByAsync(ClusterLayout layout, PlanContext view, CancellationToken token)
    {
        IEnumerable<V1PersistentVolumeClaim> claims =
            await new LiveObjects(client).VolumesOfAsync(layout.Namespace, layout.Name, token);
        ObservedVolume[] volumes = [.. claims.Select(claim => ObservedStateReader.Read(claim, layout))];
        view = new PlanContext(view.Desired, view.Observed with { Volumes = volumes });
        if (SiteRules.StandBy(view) is not ClusterAction.Nothing)
            return null;

        ObservedVolume? volume = SiteRules.VolumeOf(view);
        (string? Address, (string Reason, string Message)? Problem) pod = default;
        try
        {
            if (volume is null)
            {
                // What the status says about a deleted volume must be gone before the next one exists.
                await _keeper.StopAsync(layout, token);
                if (layout.Cluster.Status.Standby is { Revision: null })
                    await _keeper.CreateVolumeAsync(layout, view, token);
            }
            else
            {
                pod = await _keeper.KeepAsync(layout, volume, token);
                await _keeper.GrowAsync(layout, claims.First(claim => claim.Uid() == volume.Uid), token);
            }
        }
        catch (Exception refused) when (refused is KubernetesException { IsRefusal: true } or ObstacleException)
        {
            pod.Problem = ("NotAllowed", (refused as KubernetesException)?.Status.Message ?? refused.Message);
        }

        StandbyStatus? report = pod.Address is { Length: > 0 } at ? await standbys.AskStandbyAsync(at, token) : null;
        Finding following =
            pod.Problem is var (reason, message) ? ("False", reason, message) : Assess(layout, report);
        Finding promotable =
            await new PromotionNeeds(client, clock).CheckAsync(layout, view, volume?.Member, report, token);
        KvStandbyStatus status = Merge((volume is null ? null : layout.Cluster.Status.Standby) ?? new(), report);
        await SaveAsync(
            layout, status, [(Promotions.Following, following), (Promotions.Promotable, promotable)], token);
        return following.Reason == nameof(StandbyState.Starting) ? 2 * Soon : null;
    }

    private static Finding Assess(ClusterLayout layout, StandbyStatus? report) => (
        report?.IsFollowing == true ? "True" : "False",
        $"{report?.State ?? StandbyState.Starting}",
        report?.State switch
        {
            null => "The standby's pod has not answered on port 2381.",
            StandbyState.Starting => "The standby fetches a base, or waits for the log after it.",
            StandbyState.CatchingUp => "The standby replays older parts of the log.",
            StandbyState.Replaying => "The standby replays the source's writes.",
            StandbyState.SourceIdle => "The source reports that it has no new writes.",
            StandbyState.SourceSealed => $"The standby matches the source's seal {report.Seal}.",
            StandbyState.SourceSilent => $"The source has archived nothing since {report.AsOf:u}.",
            StandbyState.WrongKey => $"Add the archive's private key to the Secret {StandbyPod.IdentityOf(layout)}, " +
                $"as '{RestoreSource.IdentityKey}'. The standby reports: {report.Problem?.TrimEnd('.')}.",
            _ => $"The standby keeps its data, and reports: {report.Problem?.TrimEnd('.')}.",
        });

    private KvStandbyStatus Merge(KvStandbyStatus known, StandbyStatus? report)
    {
        bool isRecent = (clock.GetUtcNow().UtcDateTime - known.AsOf)?.Duration() < ReportInterval &&
            (known.Timeline, known.Seal, known.SourceRelease, known.VerifiedRevision, known.AuthEnabled) ==
            (report?.Timeline, report?.Seal, report?.Release, report?.VerifiedRevision, report?.IsAuthEnabled);
        return report is null || (isRecent && report.IsFollowing) ? known : new KvStandbyStatus
        {
            SourceId = report.ClusterId,
            SourceRelease = report.Release,
            AuthEnabled = report.IsAuthEnabled,
            Timeline = report.Timeline,
            Revision = report.Revision,
            AsOf = report.AsOf,
            VerifiedRevision = report.VerifiedRevision,
            VerifiedHash = report.VerifiedHash,
            VerifiedAt = report.VerifiedAt,
            Seal = report.Seal,
            RestoreUid = known.RestoreUid,
        };
    }

    // The source's bucket may be down with its region, so this comes after the promotion, and is tried until it works.
    private async Task<TimeSpan?> NotifyAsync(ClusterLayout layout, CancellationToken token)
    {
        KvStandbyStatus status = layout.Cluster.Status.Standby!;
        bool isDue = StatusWriter.ConditionOf(layout.Cluster, Notified) is not null ||
            (status.RestoreUid is { } uid && uid == layout.Cluster.Status.LastRecovery?.RestoreUid);
        if (!isDue || layout.Spec.Standby is not { } spec)
        {
            await SaveAsync(layout, status: null, [], token);
            return null;
        }

        BackupFolder folder =
            layout.ArchiveDestination is { } own && StoreAccess.Of(own).IsSameStore(StoreAccess.Of(spec.Destination))
                ? ArchiverPod.FolderOf(layout)
                : StandbyPod.FolderOf(layout);
        string[] command = ["archive", "mark-replaced", StandbyPod.FromFlag(layout), $"--cluster-id={status.SourceId}"];
        FolderOutcome outcome = await new FolderJobs(client, clock).RunAsync(
            folder, folder.Job($"mark-{ShortHash.Of(layout.Uid)}"[..12], command), token);
        Finding finding = outcome switch
        {
            { Failure: var (reason, cause) } => ("False", reason, $"The source's archive cannot be marked: {cause}"),
            { Output: not null } => ("True", "Marked", $"The archive of {status.SourceId} says that it was replaced."),
            _ => ("Unknown", "Marking", "A Job marks the source's archive."),
        };
        await SaveAsync(layout, finding.Status == "True" ? null : status, [(Notified, finding)], token);
        return outcome.Recheck;
    }

    private Task SaveAsync(
        ClusterLayout layout, KvStandbyStatus? status, (string Type, Finding Is)[] found, CancellationToken token) =>
        StatusWriter.SaveAsync(
            client,
            layout.Cluster,
            whole => whole.Standby = status,
            condition => condition.Type is Promotions.Following or Promotions.Promotable or Notified,
            found.Select(each => StatusWriter.Condition(
                layout.Cluster,
                each.Type,
                each.Is with { Message = each.Is.Message[..Math.Min(each.Is.Message.Length, MessageLengthMax)] },
                clock.GetUtcNow().UtcDateTime)),
            token);
}
