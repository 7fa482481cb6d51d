using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Snapshots;

namespace Kv.Operator.Archives;

/// <summary>Runs the trial restore, a Job that replays an archive in scratch space.</summary>
internal sealed class ArchiveJobs(IKubernetesClient client, TimeProvider clock)
{
    public const string ConditionType = "ArchiveVerified";

    private const int DeadlineSeconds = 12 * 3600;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromHours(1);

    private readonly FolderJobs _jobs = new(client, clock);

    /// <param name="status">Updated with the result of the trial restore.</param>
    /// <param name="isArchiving">Whether the archive is up to date. If not, no trial restore runs.</param>
    public async Task<FolderStep> VerifyAsync(
        ClusterLayout layout, KvArchiveStatus status, bool isArchiving, CancellationToken cancellationToken)
    {
        if (DurationText.Parse(layout.Spec.Archive!.VerifyEvery) is not { } every)
            return new FolderStep(null);
        DateTime now = clock.GetUtcNow().UtcDateTime;
        V1Condition? known = StatusWriter.ConditionOf(layout.Cluster, ConditionType);
        FolderStep Report(string truth, string reason, string text) =>
            new(StatusWriter.Condition(layout.Cluster, ConditionType, (truth, reason, text), now));
        bool isDue = known?.Status == "False"
            ? !(now - status.TriedAt < new[] { every, RetryAfter }.Min())
            : !(now - status.VerifiedAt < every) || status.VerifiedTimeline != status.Timeline;
        if (!isDue || !isArchiving)
            return new FolderStep(known);
        if (await FindMissingIdentityAsync(layout, cancellationToken) is { } missing)
            return Report("Unknown", "IdentityMissing", missing);

        // The Job's name depends on the recovery number. A trial that spans a recovery would compare two different
        // histories, so its result must never be read.
        string attempt = $"{status.TriedAt:s} {status.Timeline} {layout.Cluster.Status.LastRecovery?.Number}";
        string wait = $"--wait={120 + (2 * layout.Spec.Archive.IntervalSeconds)}s";
        V1Job job =
            Build(layout, attempt, ["verify", wait, .. ArchiverPod.ClusterFlags(layout)]);
        SnapshotJob.AddLogin(job.Spec.Template.Spec!, layout);
        FolderOutcome outcome = await _jobs.RunAsync(ArchiverPod.FolderOf(layout), job, cancellationToken);
        if (outcome.Failure is var (reason, cause))
        {
            status.TriedAt = now;
            return Report("False", reason, $"The trial restore failed: {cause}") with { Finished = outcome.Job };
        }

        if (JobResult.Parse<Moment>(outcome.Output) is not { } reached)
        {
            FolderStep waiting = known is { Status: not "Unknown" }
                ? new(known)
                : Report("Unknown", "Checking", "A trial restore runs.");
            return waiting with { Recheck = outcome.Recheck };
        }

        (status.TriedAt, status.VerifiedAt, status.VerifiedTimeline) = (now, now, reached.Timeline);
        string result = $"A trial restore had the cluster's hash at revision {reached.Revision}.";
        return Report("True", "HashMatches", result) with { Finished = outcome.Job };
    }

    /// <param name="attempt">Distinguishes this Job from earlier Jobs with the same settings.</param>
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
        job.Spec.ActiveDeadlineSeconds = DeadlineSeconds;
        job.Spec.Template.Spec!.Containers![0].Env!.Add(
            StoreAccess.FromSecret("AGE_IDENTITY", layout.ArchiveIdentitySecret, RestoreSource.IdentityKey));
        return job;
    }

    private async Task<string?> FindMissingIdentityAsync(ClusterLayout layout, CancellationToken cancellationToken)
    {
        string name = layout.ArchiveIdentitySecret;
        return layout.ArchiveDestination!.Encryption is null ||
            (await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken))?.Data?
                .ContainsKey(RestoreSource.IdentityKey) == true
            ? null
            : $"The archive is encrypted. Create the Secret {name} with the private key in its key " +
                $"{RestoreSource.IdentityKey}.";
    }

    /// <summary>The result of <c>archive verify</c>.</summary>
    private sealed record Moment(int Timeline, long Revision);
}
