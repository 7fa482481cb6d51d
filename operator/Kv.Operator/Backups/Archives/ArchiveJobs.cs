using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Configuration.Times;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Resources;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Backups.Archives;

/// <summary>Runs the trial restore, a Job that replays a cluster's archive in scratch space, and compares the hash of
/// the result with the cluster's. A trial's result counts only for the destination, the encryption recipients and the
/// Secrets with which it ran.</summary>
internal sealed class ArchiveJobs(IKubernetesClient client, TimeProvider clock)
{
    public const string ConditionType = ConditionTypes.ArchiveVerified;
    private static readonly TimeSpan RetryAfter = TimeSpan.FromHours(1);

    private readonly FolderJobs _jobs = new(client, clock);

    /// <summary>Starts or follows the trial restore if one is due, and returns the condition ArchiveVerified.</summary>
    /// <param name="status">The archive's status, which this method updates with the trial's progress and
    /// result.</param>
    /// <param name="keys">The archive's destination with its public keys, and the keys with which the trial could
    /// decrypt the archive.</param>
    /// <param name="mayRun">Whether a trial may run now: the archive is up to date, and the cluster serves and is not
    /// paused.</param>
    public async Task<FolderStep> VerifyAsync(
        ClusterLayout layout, KvArchiveStatus status, ArchiveKeys keys, bool mayRun, CancellationToken token)
    {
        // Without spec.archive.verifyEvery, no trial runs.
        if (DurationText.Parse(layout.Spec.Archive!.VerifyEvery) is not { } every)
        {
            await CancelAsync(layout, status, token);
            return new FolderStep(null);
        }

        // The settings hash includes Secret.Held, which lists the public keys for which the cluster's Secret has a
        // private key. If the hash changes, a running trial is canceled, and the last result no longer counts.
        var last = StoredTrialRestore.Read(layout.Cluster);
        string settings = ShortHash.Of(string.Join('\n', [keys.Target.Hash, .. keys.Secret.Held ?? ["none"]]));
        if (settings != status.TrialSettings)
        {
            await CancelAsync(layout, status, token);
            const string Text = "No trial restore has run with the present destination, recipients and Secrets.";
            if (last.Condition is not null)
                last = new(TrialOutcome.None, Report(layout, "Unknown", "SettingsChanged", Text).Condition);
            status.TrialSettings = settings;
        }

        if (keys.IsMismatch)
            return Report(layout, "False", Reasons.IdentityMismatch, keys.Secret.Mismatch);
        if (keys.Target.Recipients.Count > 0 && keys.Secret.Held is null)
        {
            return Report(layout, "Unknown", Reasons.IdentityMissing, "The archive is encrypted. Create the Secret " +
                $"{keys.Secret.Secret} with the private key in its key {RestoreSource.IdentityKey}.");
        }

        // The comparisons are negated so that a trial is also due if the status has no time of an earlier trial.
        DateTime now = clock.GetUtcNow().UtcDateTime;
        bool isDue = last.Outcome switch
        {
            TrialOutcome.Passed => !(now - status.VerifiedAt < every) || status.VerifiedTimeline != status.Timeline,
            TrialOutcome.Failed => !(now - status.TriedAt < new[] { every, RetryAfter }.Min()),
            _ => true,
        };
        return isDue && mayRun ? await RunAsync(layout, status, last, token) : new FolderStep(last.Condition);
    }

    /// <summary>Starts or follows the trial restore. Once the Job has ended, its outcome is noted in
    /// <paramref name="status"/>.</summary>
    /// <param name="last">The result of the previous trial, which stays in force while the Job runs.</param>
    /// <returns>The condition ArchiveVerified, with the finished Job to delete or the delay before the next
    /// look.</returns>
    private async Task<FolderStep> RunAsync(
        ClusterLayout layout, KvArchiveStatus status, StoredTrialRestore last, CancellationToken cancellationToken)
    {
        DateTime now = clock.GetUtcNow().UtcDateTime;

        // The Job's name depends on the number of the cluster's last recovery. A trial that spans a recovery would
        // compare two different histories, so its result must never be read.
        string attempt =
            $"{status.TriedAt:s} {status.Timeline} {status.TrialSettings} {layout.Cluster.Status.LastRecovery?.Number}";
        string wait = $"--wait={120 + (2 * layout.Spec.Archive!.IntervalSeconds)}s";
        V1Job job = Build(layout, attempt, ["verify", wait, .. ArchiverPod.ClusterFlags(layout)]);
        SnapshotJob.AddLogin(job.Spec.Template.Spec!, layout);
        FolderOutcome outcome = await _jobs.RunAsync(ArchiverPod.FolderOf(layout), job, cancellationToken);
        status.TrialJob = outcome is { Failure: null, Output: null } ? job.Name() : null;
        if (outcome.Failure is { Reason: var reason, Message: var cause })
        {
            status.TriedAt = now;
            string text = $"The trial restore failed: {cause}";
            return Report(layout, "False", reason, text) with { Finished = outcome.Job };
        }

        if (JobResult.Parse<Moment>(outcome.Output) is not { } reached)
        {
            string progress = outcome.Delay is { } why
                ? $"The trial restore waits: {why}"
                : "A trial restore is running.";
            FolderStep waiting = last.Outcome == TrialOutcome.None
                ? Report(layout, "Unknown", "Checking", progress)
                : new FolderStep(last.Condition);
            return waiting with { Recheck = outcome.Recheck };
        }

        (status.TriedAt, status.VerifiedAt, status.VerifiedTimeline) = (now, now, reached.Timeline);
        string result = $"A trial restore produced the same data as the cluster at revision {reached.Revision}.";
        return Report(layout, "True", "HashMatches", result) with { Finished = outcome.Job };
    }

    /// <summary>Builds the Job of a trial restore. The Job gets the private key with which to decrypt the archive.
    /// </summary>
    /// <param name="attempt">Text that is hashed into the Job's name, to distinguish this Job from earlier Jobs with
    /// the same settings.</param>
    /// <param name="command">The subcommand of <c>kv-node archive</c>, with its flags.</param>
    private static V1Job Build(ClusterLayout layout, string attempt, string[] command)
    {
        BackupFolder folder = ArchiverPod.FolderOf(layout);
        string hash = ShortHash.Of(string.Join(
            '\n', [attempt, KubernetesJson.Serialize(folder.Destination), folder.ServiceAccountName, .. command]));
        V1Job job = folder.Job(
            $"verify-{hash}"[..12],
            [
                "archive", .. command, $"--from={SnapshotStorage.ArchiveUrlOf(layout, folder.Destination)}",
                $"--scratch={SnapshotJob.ScratchFolder}",
            ]);
        JobDeadline.SetForData(job);
        ToolJob.KeepNode(job);
        job.Spec.Template.Spec!.Containers![0].Env!.Add(
            StoreAccess.FromSecret("AGE_IDENTITY", layout.ArchiveIdentitySecret, RestoreSource.IdentityKey));
        return job;
    }

    /// <summary>Deletes the running trial restore, if the status names one. The caller does this when the archive's
    /// settings have changed, because the Job's result would no longer count.</summary>
    private async Task CancelAsync(ClusterLayout layout, KvArchiveStatus status, CancellationToken cancellationToken)
    {
        if (status.TrialJob is not { } name)
            return;
        var withPods = new V1DeleteOptions { PropagationPolicy = "Background" };
        await client.DeleteAsync<V1Job>(name, layout.Namespace, withPods, cancellationToken);
        status.TrialJob = null;
    }

    private FolderStep Report(ClusterLayout layout, string status, string reason, string text) => new(
        StatusWriter.Condition(
            layout.Cluster, ConditionType, new Assessment(status, reason, text), clock.GetUtcNow().UtcDateTime));

    /// <summary>The output of <c>kv-node archive verify</c>: the point in the archive that the trial restore has
    /// reached.</summary>
    private sealed record Moment(int Timeline, long Revision);
}
