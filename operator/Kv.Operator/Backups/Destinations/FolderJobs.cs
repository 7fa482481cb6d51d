using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.Jobs;

namespace Kv.Operator.Backups.Destinations;

/// <summary>Runs the Jobs that work on a cluster's folder in a backup destination. These Jobs are built like snapshot
/// Jobs, but the KvCluster owns them. If the caller does not delete a finished Job, the Job expires after five minutes
/// and the next call starts it again, which is how a failure is retried.</summary>
internal sealed class FolderJobs(IKubernetesClient client, TimeProvider clock)
{
    private readonly SnapshotPrerequisites _prerequisites = new(client);
    private readonly JobRunner _jobs = new(client, clock);

    /// <summary>Returns the words that name a destination at the start of a condition's message.</summary>
    public static string PlaceOf(SnapshotDestination destination) =>
        $"The destination {AllowedDestinations.Describe(destination)} ";

    /// <summary>Whether a stored condition is about this destination, and not about a destination that the spec named
    /// earlier.</summary>
    /// <param name="recorded">The destination that the status records for the condition.</param>
    public static bool IsAbout(V1Condition? condition, string? recorded, SnapshotDestination destination) =>
        condition is not null && recorded == AllowedDestinations.Describe(destination);

    /// <summary>Starts a Job that runs a subcommand of <c>kv-node snapshot</c> on the cluster's folder. If the Job
    /// exists already, this method reads its state instead.</summary>
    /// <param name="id">Distinguishes this Job from other Jobs with the same command.</param>
    public Task<FolderOutcome> RunAsync(
        ClusterLayout layout, SnapshotDestination destination, string id, string[] command, CancellationToken token)
    {
        var folder = new BackupFolder(layout, destination);
        return RunAsync(folder, folder.SnapshotCommand($"{command[0]}-{id}"[..12], command), token);
    }

    /// <summary>Starts a Job that was built for the folder. If a Job with that name exists already, this method reads
    /// its state instead.</summary>
    public async Task<FolderOutcome> RunAsync(BackupFolder folder, V1Job job, CancellationToken token)
    {
        if (await client.GetAsync<V1Job>(job.Name(), job.Namespace(), token) is { } running)
            return await ReadAsync(running, folder.Layout, token);
        if (await _prerequisites.FindAsync(folder, token) is { } problem)
            return new FolderOutcome { Failure = problem };
        string? refusal = await JobRunner.RefusalOfAsync(_jobs.StartAsync(job, folder.Layout, token));
        return refusal is null
            ? new FolderOutcome()
            : new FolderOutcome { Failure = Assessment.Problem(Reasons.NotAllowed, refusal) };
    }

    /// <summary>Reads whether a Job that works on a backup folder is still running, has succeeded or has failed. A Job
    /// that is stuck may be deleted here, so that the next call starts it again, and a Job that has been idle for too
    /// long is failed.</summary>
    private async Task<FolderOutcome> ReadAsync(V1Job job, ClusterLayout layout, CancellationToken cancellationToken)
    {
        JobResult result = await _jobs.ReadAsync(job, cancellationToken);
        if (await _jobs.DropIfStuckAsync(job, result, layout, cancellationToken))
            return new FolderOutcome();
        V1JobCondition? failed = _jobs.FailureOf(job, result);
        failed ??= await _jobs.FailIfIdleAsync(job, result, JobDeadline.IdleMax, cancellationToken);
        bool isUnfinished = failed is null && !JobConditions.IsComplete(job) && !result.HasEnded;
        if (result.Output is not null || isUnfinished)
        {
            string? delay = result.HasStarted ? null : result.Problem;
            return new FolderOutcome { Job = job, Output = result.Output, Age = AgeOf(job), Delay = delay };
        }

        string cause = result.Problem ?? failed?.Message ?? "The Job's result was lost.";
        return new FolderOutcome
        {
            Job = job,
            Failure = Assessment.Problem("JobFailed", cause),
            HasEndedWithoutResult = result is { HasEnded: true, Failure: null },
        };
    }

    private TimeSpan AgeOf(V1Job job) => (clock.GetUtcNow().UtcDateTime - job.CreationTimestamp()) ?? TimeSpan.Zero;
}

/// <summary>The state of a Job that works on a backup folder. If both <see cref="Output"/> and <see cref="Failure"/>
/// are null, the Job has not ended yet.</summary>
internal sealed record FolderOutcome
{
    /// <summary>The Job that was read; null if it was only just started, could not be started, or was deleted to be
    /// started again.</summary>
    public V1Job? Job { get; init; }

    public string? Output { get; init; }

    public Assessment? Failure { get; init; }

    /// <summary>Whether the Job's container has failed without writing an error in JSON, as it does if its image lacks
    /// the command.</summary>
    public bool HasEndedWithoutResult { get; init; }

    /// <summary>Why the Job has not started yet, as a clause; null if nothing is known to delay the Job.</summary>
    public string? Delay { get; init; }

    /// <summary>How long the Job has existed.</summary>
    public TimeSpan Age { get; init; }

    /// <summary>How long to wait before looking at the Job again. While the Job runs, the delay grows with the Job's
    /// age, because a Job that checks the archive by restoring it can run for hours.</summary>
    public TimeSpan Recheck
    {
        get
        {
            bool hasEnded = Failure is not null || Output is not null;
            if (!hasEnded)
                return TimeSpan.FromSeconds(Math.Clamp(Age.TotalSeconds / 10, 2, 60));
            return Job is null ? TimeSpan.FromSeconds(10) : TimeSpan.FromSeconds(60);
        }
    }
}

/// <summary>The result of advancing a check of a backup folder: the condition that the reconciler must save in the
/// cluster's status, and what the reconciler must do afterwards.</summary>
/// <param name="Condition">The condition to save; null if the cluster should not have that condition.</param>
internal sealed record FolderStep(V1Condition? Condition)
{
    /// <summary>A finished Job that the reconciler deletes once the status is saved; null if there is none.</summary>
    public V1Job? Finished { get; init; }

    public TimeSpan? Recheck { get; init; }
}
