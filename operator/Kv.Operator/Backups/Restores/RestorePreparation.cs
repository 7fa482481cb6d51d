using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Users;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Acting;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Volumes;
using Kv.Operator.Resources.ApiCalls;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Backups.Restores;

/// <summary>Prepares the data of a restore while the cluster keeps running. A Job restores a snapshot or a moment of
/// the archive onto the volume of a future member. That volume is fenced from the start, so that no planner rule treats
/// it as a member's volume. For a restore from old volumes, Jobs only read those volumes, to find the one with the most
/// recent log. A recovery of a lost quorum prepares the archive's latest moment, and uses it only if no surviving
/// member has as much.</summary>
internal sealed class RestorePreparation(IKubernetesClient client, TimeProvider clock)
{
    private readonly RestoreJobs _jobs = new(client, clock);
    private readonly LogClaims _logs = new(client);

    /// <summary>Advances the preparation of a KvRestore's data, while the cluster keeps running. A Job restores the
    /// backup onto a new volume, or Jobs inspect the old volumes to which the restore returns.</summary>
    /// <returns>The KvRestore's next state: still preparing, a plan for a person to confirm, a refusal or a
    /// failure.</returns>
    public async Task<RestoreStep> AdvanceAsync(RestoreContext context, CancellationToken cancellationToken)
    {
        try
        {
            RestoreStep step = context.From switch
            {
                { Survivor: not null } =>
                    new RecoveryPlans(context).Next(await ReadLatestAsync(context, cancellationToken)),
                { OldVolumes: not null } => await InspectAsync(context, cancellationToken),
                _ => await FillAsync(context, context.Restore.Status.Basis!.Member!, cancellationToken),
            };
            string? member = (step.Basis ?? context.Restore.Status.Basis)!.Member;
            bool keepsSurvivor = context.From.Survivor is not null && step.Plan?.Timeline is null;
            if (step.Plan is null || keepsSurvivor)
                return step;

            // A plan is offered only if the API server would accept the pod of the restored member.
            RestoreStep? rejection = await TryPodAsync(context, member!, cancellationToken);
            return rejection ?? step;
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            return Rejected(exception);
        }
        catch (BlockedException exception)
        {
            return RestoreStep.Fail(exception.Message);
        }
    }

    /// <summary>Creates the restored member's pod in a dry run, before any old member is stopped. If the API server
    /// rejects member pods, the old members could not restart either once they are stopped. A rejection by a quota is
    /// ignored if all members' pods have the new pod's template, because stopping those members frees enough quota for
    /// such a pod.</summary>
    /// <returns>The step that fails the restore; null if the pod would be accepted.</returns>
    public async Task<RestoreStep?> TryPodAsync(RestoreContext context, string member, CancellationToken token) =>
        await TryPodAsync(context.Layout, context.View, member, token) is { } refused ? Rejected(refused) : null;

    /// <summary>Creates a member's pod in a dry run, to learn before a restore or the promotion of a standby site
    /// whether the API server would accept that pod.</summary>
    /// <returns>The API server's refusal; null if the pod would be accepted. The result is also null if only a quota is
    /// exceeded and all members' pods have the same settings as the new pod, because stopping those members frees
    /// enough quota.</returns>
    public async Task<KubernetesException?> TryPodAsync(
        ClusterLayout layout, PlanContext view, string member, CancellationToken token)
    {
        Rollout rollout = view.Rollout;
        layout = layout.WithTemplate(rollout.NextFor(member)?.Settings) ?? layout;
        V1Pod trial = MemberPod.Build(layout, member, PodStart.Succeed, "", isServing: false);

        // The name is fixed, because a refusal quotes the pod's name and must read the same in each pass.
        trial.Metadata.Name = $"{layout.Name}-trial";
        try
        {
            IReadOnlyList<ObservedVolume> volumes = view.Observed.Volumes;
            trial = await new DefaultMemory(client).AddAsync(trial, layout, volumes, token);
            await client.CreateAsync(trial, OwnWrites.DryRun, token);
            return null;
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            // A pod's template is the hash of its settings. A pod with another template may free less quota than the
            // new pod needs.
            bool hasOtherTemplate = view.Members.Any(
                each => each.Pod is { IsTerminating: false } pod && pod.Template != rollout.HashFor(member));
            return exception.IsOverQuota && !hasOtherTemplate ? null : exception;
        }
    }

    /// <summary>Deletes the volumes that were prepared for a KvRestore and on which no member has run, once that
    /// KvRestore has ended or was deleted.</summary>
    /// <param name="isNeeded">Whether the KvRestore with the given UID still needs its volume.</param>
    public async Task SweepAsync(
        string @namespace, string cluster, Func<string, bool> isNeeded, CancellationToken cancellationToken)
    {
        IReadOnlyList<V1PersistentVolumeClaim> claims =
            await new LiveObjects(client).VolumesOfAsync(@namespace, cluster, cancellationToken);
        foreach (V1PersistentVolumeClaim claim in claims.Where(each => each.GetLabel(Names.Retained) is not null))
        {
            if (claim.GetAnnotation(Names.PreparedFor) is not { } uid || isNeeded(uid))
                continue;
            await _jobs.DeleteAsync(@namespace, uid, cancellationToken);
            string name = ClusterLayout.LogVolumeNameOf(ObservedStateReader.MemberOf(claim));
            if (claims.FirstOrDefault(each => each.Name() == name) is { } log)
                await client.DeleteAsync(log, cancellationToken);
            if (claim.DeletionTimestamp() is null)
            {
                V1DeleteOptions unchanged = ExactDeletion.Of(claim.Uid(), claim.ResourceVersion());
                await client.DeleteAsync<V1PersistentVolumeClaim>(
                    claim.Name(), @namespace, unchanged, cancellationToken);
            }
        }
    }

    private Task<V1KvUser[]> UsersAsync(RestoreContext context, CancellationToken token) =>
        EtcdUser.ListAsync(client, context.Layout, token);

    /// <summary>Starts or follows the Job that restores a snapshot or the archived log onto a future member's volume.
    /// Once the Job has succeeded, the returned step has the plan that the user must confirm.</summary>
    private async Task<RestoreStep> FillAsync(RestoreContext context, string member, CancellationToken token)
    {
        V1KvSnapshot? snapshot = context.From.Snapshot is { Name: var name }
            ? await client.GetAsync<V1KvSnapshot>(name, context.Layout.Namespace, token)
            : null;
        bool mayBeBeforePromotion = context is { From.Archive: not null, Layout.Spec.Standby: not null };
        if (mayBeBeforePromotion && await _jobs.FindFromReplacedAsync(context, member, token) is { } second)
            return StepOfReplaced(context, member, second, await UsersAsync(context, token));
        switch (await _jobs.FindAsync(context, member, token))
        {
            case JobState.Failed { Kind: JobFailure.NotInArchive } when mayBeBeforePromotion:
                return await FillFromReplacedAsync(context, member, token);
            case JobState.Failed failed:
                string advice = await KeyAdviceAsync(context, snapshot, token);
                return RestoreStep.Fail($"The data could not be restored: {failed.Cause}{advice}");
            case JobState.Done when context.From.Snapshot is not null:
                return RestorePlans.OfSnapshot(context, snapshot, await UsersAsync(context, token));
            case JobState.Done done:
                return JobResult.Parse<ArchivePoint>(done.Output) is { } point
                    ? RestorePlans.OfArchive(context, point, await UsersAsync(context, token))
                    : RestoreStep.Fail("The result of the restore's Job was lost");
            case JobState.Running running:
                return Filling(member, running.Suffix);
        }

        string? problem = await StartFillAsync(context, member, snapshot, token);
        return problem is null ? Filling(member, "") : RestoreStep.Refuse(problem);
    }

    /// <summary>Starts or follows the Job that restores the archive's latest moment for a recovery. Any obstacle counts
    /// as a failed Job, because the cluster can still be recovered from a surviving member.</summary>
    /// <returns>Null if the cluster had no archive when the recovery began.</returns>
    private async Task<JobState?> ReadLatestAsync(RestoreContext context, CancellationToken token)
    {
        if (context.Restore.Status.Basis!.Member is not { } member)
            return null;
        try
        {
            if (await _jobs.FindAsync(context, member, token) is { } job)
                return job;
            string? problem = await StartFillAsync(context, member, snapshot: null, token);
            return problem is null ? new JobState.Running("") : new JobState.Failed(problem);
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            return new JobState.Failed($"the API server rejected its Job or volume: {exception.Status.Message}");
        }
        catch (BlockedException exception)
        {
            return new JobState.Failed(exception.Message);
        }
    }

    /// <summary>Finds the backup, creates the future member's volume, and starts the Job that fills it.</summary>
    /// <returns>Why the backup cannot be used; null if the Job has started.</returns>
    private async Task<string?> StartFillAsync(
        RestoreContext context, string member, V1KvSnapshot? snapshot, CancellationToken token)
    {
        (RestoreSource? source, string? problem) = await FindSourceAsync(context, snapshot, token);
        if (source is null)
            return problem;
        if (context.From.BucketAsOf is not null && source.Access.Claim is { } claim)
            return $"The backup is on the volume {claim}, which has no versions. Omit bucketAsOf.";
        await CreateVolumeAsync(context, member, token);

        // The Job runs with the service account that wrote the backup.
        string? account = context.Moment is null
            ? snapshot?.Spec.ServiceAccountName
            : context.Layout.Spec.Archive!.ServiceAccountName;
        source = source with
        {
            NewRevision = context.Restore.Status.Basis!.NewRevision ?? 0,
            BucketAsOf = context.From.BucketAsOf,
        };
        await _jobs.StartAsync(RestoreJobs.Fill(context, member, source, account), context.Layout, token);
        return null;
    }

    /// <summary>Starts a second Job after the first one has not found the moment in the cluster's own archive. The
    /// cluster is a promoted standby, so the moment may be in the archive of the cluster that it has replaced.
    /// </summary>
    private async Task<RestoreStep> FillFromReplacedAsync(
        RestoreContext context, string member, CancellationToken token)
    {
        (RestoreSource? source, string? problem) =
            await new SnapshotFinder(client).FindInFollowedArchiveAsync(context.Layout, context.From.Archive!, token);
        if (source is null)
            return StepOfReplaced(context, member, new JobState.Failed(problem!), users: []);
        source = source with
        {
            NewRevision = context.Restore.Status.Basis!.NewRevision ?? 0,
            BucketAsOf = context.From.BucketAsOf,
        };
        await _jobs.StartAsync(RestoreJobs.FillFromReplaced(context, member, source), context.Layout, token);
        await _jobs.DeleteFirstAsync(context, member, token);
        return StepOfReplaced(context, member, new JobState.Running(""), users: []);
    }

    /// <summary>Returns the KvRestore's next state from that of the Job which reads the replaced cluster's archive.
    /// </summary>
    private static RestoreStep StepOfReplaced(
        RestoreContext context, string member, JobState job, V1KvUser[] users)
    {
        StandbySpec followed = context.Layout.Spec.Standby!;
        string url =
            SnapshotStorage.ArchiveUrlOf(context.Layout, followed.Destination, followed.Namespace, followed.Cluster);
        switch (job)
        {
            case JobState.Running running:
                return Filling(member, $", from the archive before the promotion, {url}{running.Suffix}");
            case JobState.Failed failed:
                string secret = StoreAccess.Of(followed.Destination).Secret is { } name ? $" or the Secret {name}" : "";
                return RestoreStep.Fail(
                    $"The moment is not in this cluster's archive, and could not be restored from {url}, the archive " +
                    $"from before the promotion: {failed.Cause.TrimEnd('.')}. If that archive could not be read, " +
                    $"correct spec.standby{secret}, and try again. Otherwise choose another moment. status.archive " +
                    "shows the moments after the promotion");
            default:
                return JobResult.Parse<ArchivePoint>(((JobState.Done)job).Output) is { } point
                    ? RestorePlans.OfArchive(context, point, users, url)
                    : RestoreStep.Fail("The result of the restore's Job was lost");
        }
    }

    /// <summary>Returns advice to append to the message of a failed restore, if the cluster's Secret with the private
    /// keys cannot decrypt the snapshot. Otherwise the result is empty.</summary>
    private async Task<string> KeyAdviceAsync(RestoreContext context, V1KvSnapshot? snapshot, CancellationToken token)
    {
        if (snapshot is null || BackupKeys.RecipientsOf(snapshot) is not [_, ..] needed)
            return "";
        BackupKeys keys =
            await BackupKeys.ReadAsync(client, context.Layout.Namespace, context.Layout.IdentitySecret, token);
        return keys.Lack(needed) ? $". Add the private key of {needed[0]} to the Secret {keys.Secret}" : "";
    }

    private static RestoreStep Filling(string member, string suffix) =>
        new(RestorePhase.Preparing, $"A Job restores the data onto the volume of {member}{suffix}.");

    /// <summary>Finds the backup that a KvRestore names, which is a snapshot or a moment of the cluster's archive, and
    /// returns what the restore's Job needs to read it.</summary>
    /// <param name="snapshot">The KvSnapshot to restore; null if it does not exist, or if the archive is restored.
    /// </param>
    /// <returns>Either the backup, or the message that says why it cannot be used.</returns>
    private async Task<(RestoreSource? Source, string? Problem)> FindSourceAsync(
        RestoreContext context, V1KvSnapshot? snapshot, CancellationToken token)
    {
        var finder = new SnapshotFinder(client);
        if (context.Moment is { } moment)
            return await finder.FindInArchiveAsync(context.Layout, moment, token);
        if (snapshot is not null)
        {
            Assessment? problem =
                await new SnapshotPrerequisites(client).FindForReadingAsync(snapshot, context.Layout.Spec, token);
            if (problem is not null)
                return (null, problem.Message);
        }

        // The bump is the amount that the restore adds to the snapshot's revision. An older kv-node image ignores the
        // absolute revision in RestoreSource.NewRevision, so the bump alone must raise the revision above the
        // cluster's.
        long restored = snapshot?.Status.Revision ?? 0;
        long bump = context.Restore.Spec.NewRevision is { } requested
            ? requested - restored
            : Math.Max(0, context.KnownRevision - restored) + SnapshotSource.DefaultBump;
        return await finder.FindAsync(context.Layout, context.From.Snapshot!.Name, bump, token);
    }

    /// <summary>Creates the claims for the restored member's data and, if the cluster has separate log volumes, for its
    /// log. The data claim is created first, because <see cref="SweepAsync"/> finds a log claim only through its data
    /// claim.</summary>
    private async Task CreateVolumeAsync(RestoreContext context, string member, CancellationToken token)
    {
        V1PersistentVolumeClaim claim = ClusterExecutor.NewVolume(context.Layout, context.View.Observed, member);

        // Retained and Fenced keep the claim out of use, so that no member starts on it before the plan is confirmed.
        // PreparedFor names the KvRestore, so that the claim is deleted if that restore ends without using it.
        claim.SetLabel(Names.Retained, "true");
        claim.SetAnnotation(Names.Fenced, "0");
        claim.SetAnnotation(Names.PreparedFor, context.Restore.Uid());
        V1PersistentVolumeClaim found =
            await client.GetAsync<V1PersistentVolumeClaim>(claim.Name(), context.Layout.Namespace, token) ??
            await client.CreateAsync(claim, OwnWrites.Real, token);
        if (found.GetAnnotation(Names.PreparedFor) != context.Restore.Uid() || found.DeletionTimestamp() is not null)
        {
            throw new BlockedException(
                BlockReason.ForeignObject,
                $"The PersistentVolumeClaim {found.Name()} is being deleted, or does not belong to this KvRestore.");
        }

        await _logs.CreateAsync(context.Layout, member, token);
    }

    /// <summary>Runs a Job on each volume that an earlier recovery fenced, to learn which of them has the most recent
    /// log. Once all Jobs have ended, the returned step has the plan for returning to that volume's data, or says why
    /// there is no such plan.</summary>
    private async Task<RestoreStep> InspectAsync(RestoreContext context, CancellationToken token)
    {
        // FencedBy is the number of the recovery that took the volume out of use.
        ObservedVolume[] old =
        [
            .. context.View.Observed.Volumes.Where(volume => volume is
            { IsOurs: true, IsTerminating: false, IsLost: false, FencedBy: > 0, Origin: VolumeOrigin.Here }),
        ];
        int? recovery = context.From.OldVolumes!.Recovery ?? old.Max(volume => volume.FencedBy);
        List<(string, VolumeContents)> usable = [];
        string problems = "";
        bool isAnyJobRunning = false;
        string delays = "";
        foreach (string member in old.Where(volume => volume.FencedBy == recovery).Select(volume => volume.Member))
        {
            switch (await _jobs.FindAsync(context, member, token))
            {
                case null:
                    await _jobs.StartAsync(RestoreJobs.Inspect(context, member), context.Layout, token);
                    isAnyJobRunning = true;
                    break;
                case JobState.Running running:
                    isAnyJobRunning = true;
                    delays += running.Suffix;
                    break;
                case JobState.Failed failed:
                    problems += $" {member}: {failed.Cause}.";
                    break;
                case JobState.Done done:
                    VolumeContents? contents = InspectionPod.Parse(done.Output, context.Layout, member);
                    if (contents is { Problem: null })
                        usable.Add((member, contents));
                    else
                        problems += $" {member}: {contents?.Problem ?? "no result"}.";
                    break;
            }
        }

        if (isAnyJobRunning)
            return new RestoreStep(RestorePhase.Preparing, $"Jobs read the old volumes{delays}.");
        if (usable.Count > 0)
            return RestorePlans.OfOldVolumes(context, recovery!.Value, usable);
        if (problems.Length > 0)
        {
            return RestoreStep.Fail(
                $"No volume of recovery {recovery} has usable data.{problems} {OthersThan(recovery, old)}");
        }

        return RestoreStep.Refuse($"The cluster has no such old volumes. {OthersThan(recovery, old)}.");
    }

    /// <summary>Returns a sentence with the numbers of the cluster's recoveries, apart from the given one, that have
    /// left old volumes to which a restore could return. A user cannot find those numbers by counting, because a
    /// withdrawn restore also uses up a number.</summary>
    private static string OthersThan(int? recovery, ObservedVolume[] old) =>
        old.Select(volume => volume.FencedBy).Except([recovery]).Order().ToArray() is [_, ..] others
            ? $"Choose recovery {string.Join(" or ", others)} instead"
            : "No other recovery has left volumes";

    private static RestoreStep Rejected(KubernetesException refused) =>
        RestoreStep.Fail($"The API server rejected an object of the restore: {refused.Status.Message}");
}
