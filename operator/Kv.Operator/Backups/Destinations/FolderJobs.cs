using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members.EarlierReleases;
using Kv.Operator.Resources.Jobs;

namespace Kv.Operator.Backups.Destinations;

/// <summary>Runs the Jobs that work on a cluster's folder in a destination. They are built like snapshot Jobs, but are
/// owned by the KvCluster. A finished Job that the caller does not delete expires after five minutes and is then
/// started again, which retries a failure.</summary>
internal sealed class FolderJobs(IKubernetesClient client, TimeProvider clock)
{
    private readonly SnapshotPrerequisites _prerequisites = new(client);
    private readonly JobRunner _jobs = new(client, clock);

    /// <summary>The first words of a condition's message.</summary>
    public static string PlaceOf(SnapshotDestination destination) =>
        $"The destination {AllowedDestinations.Describe(destination)} ";

    /// <summary>Whether a stored condition is about this destination.</summary>
    /// <param name="recorded">The destination in the status. Operators before 10.4.0 named it only in the message.
    /// </param>
    public static bool IsAbout(V1Condition? condition, string? recorded, SnapshotDestination destination)
    {
        string place = AllowedDestinations.Describe(destination);
        return recorded is null
            ? condition?.Message?.StartsWith($"The destination {place} ", StringComparison.Ordinal) == true
            : condition is not null && recorded == place;
    }

    /// <summary>Starts the Job, or reads its result.</summary>
    /// <param name="id">Distinguishes this Job from others with the same command.</param>
    public Task<FolderOutcome> RunAsync(
        ClusterLayout layout, SnapshotDestination destination, string id, string[] command, CancellationToken token)
    {
        var folder = new BackupFolder(layout, destination);
        return RunAsync(folder, folder.SnapshotCommand($"{command[0]}-{id}"[..12], command), token);
    }

    /// <summary>Starts a Job that was built for the folder, or reads the result of the one with its name.</summary>
    public async Task<FolderOutcome> RunAsync(BackupFolder folder, V1Job job, CancellationToken token)
    {
        if (await client.GetAsync<V1Job>(job.Name(), job.Namespace(), token) is { } running)
            return await ReadAsync(running, folder.Layout, token);
        if (await _prerequisites.FindAsync(folder, token) is { } problem)
            return new FolderOutcome { Failure = problem };
        return await JobRunner.RefusalOfAsync(_jobs.StartAsync(job, folder.Layout, token)) is { } refusal
            ? new FolderOutcome { Failure = Assessment.Problem("NotAllowed", refusal) }
            : new FolderOutcome();
    }

    private async Task<FolderOutcome> ReadAsync(V1Job job, ClusterLayout layout, CancellationToken cancellationToken)
    {
        JobResult answer = await _jobs.ReadAsync(job, cancellationToken);
        if (await _jobs.DropIfStuckAsync(job, answer, layout, cancellationToken))
            return new FolderOutcome();
        V1JobCondition? failed = _jobs.FailureOf(job, answer);
        failed ??= await _jobs.FailIfIdleAsync(job, answer, JobDeadline.IdleMax, cancellationToken);
        if (answer.Output is not null || (failed is null && !JobConditions.IsComplete(job) && !answer.HasEnded))
        {
            string? delay = answer.HasStarted ? null : answer.Problem;
            return new FolderOutcome { Job = job, Output = answer.Output, Age = AgeOf(job), Delay = delay };
        }

        string cause = answer.Problem ?? failed?.Message ?? "The Job's result was lost.";

        // Earlier images print their usage instead of an error in JSON.
        bool isUnknownCommand = answer.HasEnded && answer.Failure is null &&
            !JobImages.ReadsFolders(job.Spec.Template.Spec.Containers[0].Image);
        return new FolderOutcome
        {
            Job = job,
            Failure = isUnknownCommand
                ? Assessment.Problem(FolderOutcome.ImageTooOld, "The members' image may be too old for this.")
                : Assessment.Problem("JobFailed", cause),
        };
    }

    private TimeSpan AgeOf(V1Job job) => (clock.GetUtcNow().UtcDateTime - job.CreationTimestamp()) ?? TimeSpan.Zero;
}

/// <summary>The state of a Job in a folder. Without output and failure, it has not ended yet.</summary>
internal sealed record FolderOutcome
{
    public const string ImageTooOld = "ImageTooOld";

    public V1Job? Job { get; init; }

    public string? Output { get; init; }

    public Assessment? Failure { get; init; }

    /// <summary>Why the Job has not started yet, as a clause; null if nothing is known to hold it up.</summary>
    public string? Delay { get; init; }

    /// <summary>For how long the Job has existed.</summary>
    public TimeSpan Age { get; init; }

    /// <summary>The requeue delay. A trial restore can run for hours, so it grows with the Job's age.</summary>
    public TimeSpan Recheck => TimeSpan.FromSeconds((Job, Failure, Output) switch
    {
        (_, null, null) => Math.Clamp(Age.TotalSeconds / 10, 2, 60),
        (null, _, _) => 10,
        _ => 60,
    });
}

/// <summary>What the schedule's reconciler must save and do for a condition about a folder.</summary>
/// <param name="Condition">Null if the cluster should not have it.</param>
internal sealed record FolderStep(V1Condition? Condition)
{
    /// <summary>The Job to delete once the status is saved.</summary>
    public V1Job? Finished { get; init; }

    public TimeSpan? Recheck { get; init; }
}
