using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Snapshots;

namespace Kv.Operator.Archives;

/// <summary>Runs the Jobs that replay an archive in scratch space: the scheduled trial restore, and the dry run of a
/// requested one.</summary>
internal sealed class ArchiveJobs(IKubernetesClient client, TimeProvider clock)
{
    public const string ConditionType = "ArchiveVerified";

    private const int DeadlineSeconds = 12 * 3600;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromHours(1);

    private readonly FolderJobs _jobs = new(client, clock);

    /// <param name="status">Gets the result.</param>
    /// <param name="isArchiving">A trial needs an archive that keeps up.</param>
    public async Task<FolderStep> VerifyAsync(
        ClusterLayout layout, KvArchiveStatus status, bool isArchiving, CancellationToken cancellationToken)
    {
        if (DurationText.Parse(layout.Spec.Archive!.VerifyEvery) is not { } every)
            return new FolderStep(null);
        DateTime now = clock.GetUtcNow().UtcDateTime;
        V1Condition? known = FolderJobs.ConditionOf(layout.Cluster, ConditionType);
        FolderStep Say(string truth, string reason, string text) =>
            new(FolderJobs.Say(layout.Cluster, ConditionType, (truth, reason, text), now));
        bool isDue = known?.Status == "False"
            ? !(now - status.TriedAt < new[] { every, RetryAfter }.Min())
            : !(now - status.VerifiedAt < every) || status.VerifiedTimeline != status.Timeline;
        if (!isDue || !isArchiving)
            return new FolderStep(known);
        if (await FindMissingIdentityAsync(layout, cancellationToken) is { } missing)
            return Say("Unknown", "IdentityMissing", missing);

        string wait = $"--wait={120 + (2 * layout.Spec.Archive.IntervalSeconds)}s";
        V1Job job =
            Build(layout, "verify", $"{status.TriedAt:s}", ["verify", wait, .. ArchiverPod.ClusterFlags(layout)]);
        SnapshotJob.AddLogin(job.Spec.Template.Spec!, layout);
        FolderOutcome outcome = await _jobs.RunAsync(layout, ArchiverPod.FolderOf(layout), job, cancellationToken);
        if (outcome.Failure is var (reason, cause))
        {
            status.TriedAt = now;
            return Say("False", reason, $"The trial restore failed: {cause}") with { Finished = outcome.Job };
        }

        if (FolderJobs.Parse<Moment>(outcome.Output) is not { } reached)
        {
            FolderStep waiting =
                known is { Status: not "Unknown" } ? new(known) : Say("Unknown", "Checking", "A trial restore runs.");
            return waiting with { Recheck = outcome.Recheck };
        }

        (status.TriedAt, status.VerifiedAt, status.VerifiedTimeline) = (now, now, reached.Timeline);
        string result = $"A trial restore had the cluster's hash at revision {reached.Revision}.";
        return Say("True", "HashMatches", result) with { Finished = outcome.Job };
    }

    /// <param name="status">Gets the result. It stays while a recovery runs, which needs the timeline.</param>
    public async Task<FolderStep> TryOutAsync(
        ClusterLayout layout, KvArchiveStatus status, CancellationToken cancellationToken)
    {
        if (layout.Cluster.Status?.ClusterId is not { } id)
            return new FolderStep(null);
        if (layout.RecoveryRequest is not { Archive: { } target } request)
        {
            status.DryRun = layout.Cluster.Status.Recovery is null ? null : status.DryRun;
            return new FolderStep(null);
        }

        if (status.DryRun?.Request != request.Text)
            status.DryRun = new KvDryRunStatus { Request = request.Text, Message = "The dry run has not ended yet." };
        if (status.DryRun.Timeline is not null)
            return new FolderStep(null);

        V1Job job =
            Build(layout, "dry", request.Text, ["restore", "--dry-run", $"--cluster-id={id}", .. target.Flags()]);
        FolderOutcome outcome = await FindMissingIdentityAsync(layout, cancellationToken) is { } missing
            ? new FolderOutcome { Failure = ("IdentityMissing", missing) }
            : await _jobs.RunAsync(layout, ArchiverPod.FolderOf(layout), job, cancellationToken);
        if (outcome.Failure is var (_, cause))
            (status.DryRun.Failed, status.DryRun.Message) = (true, $"The dry run of the restore failed: {cause}");
        if (FolderJobs.Parse<Moment>(outcome.Output) is not { } reached)
            return new FolderStep(null) { Recheck = outcome.Recheck };
        status.DryRun = new KvDryRunStatus
        {
            Request = request.Text,
            Timeline = reached.Timeline,
            Revision = reached.Revision,
            Message = $"The restore leads to revision {reached.Revision} of timeline {reached.Timeline}, as of " +
                $"{reached.Time:u}, with {reached.Keys} keys and {reached.Leases} leases." +
                (request.IsDryRun ? $" To carry it out, add confirm={id}." : ""),
        };
        return new FolderStep(null) { Finished = outcome.Job };
    }

    /// <param name="attempt">Tells this Job from earlier ones with the same settings.</param>
    private static V1Job Build(ClusterLayout layout, string kind, string attempt, string[] command)
    {
        V1KvSnapshot folder = ArchiverPod.FolderOf(layout);
        string hash =
            FolderJobs.HashOf(string.Join('\n', [attempt, KubernetesJson.Serialize(layout.Spec.Archive), .. command]));
        V1Job job = SnapshotJob.Once(
            folder,
            layout,
            SnapshotNames.JobOf(folder, $"{kind}-{hash}"[..12]),
            [
                "archive", .. command, $"--from={SnapshotStorage.ArchiveUrlOf(layout, folder.Spec.Destination)}",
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
        return layout.Spec.Archive!.Destination.Encryption is null ||
            (await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken))?.Data?
                .ContainsKey(RestoreSource.IdentityKey) == true
            ? null
            : $"The archive is encrypted. Create the Secret {name} with the private key in its key " +
                $"{RestoreSource.IdentityKey}.";
    }

    /// <summary>The result of <c>archive restore</c> and <c>archive verify</c>.</summary>
    private sealed record Moment(int Timeline, long Revision, DateTime Time, long Keys, int Leases);
}
