using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Objects;

namespace Kv.Operator.Snapshots;

/// <summary>Runs the Jobs that look at a cluster's folder in a destination. They are built like those of a snapshot,
/// but belong to the cluster. A Job that is left alone expires after five minutes, and is then run again.</summary>
internal sealed class FolderJobs(IKubernetesClient client, TimeProvider clock)
{
    private readonly SnapshotPrerequisites _obstacles = new(client);
    private readonly JobRunner _jobs = new(client, clock);

    /// <summary>A KvSnapshot that exists only to stand for the folder.</summary>
    public static V1KvSnapshot FolderOf(ClusterLayout layout, SnapshotDestination destination) => new()
    {
        Metadata = new() { Name = layout.Name, NamespaceProperty = layout.Namespace, Uid = layout.Uid },
        Spec = new KvSnapshotSpec { Cluster = layout.Name, Destination = destination },
    };

    /// <summary>The start of every message. It records which destination the condition is about.</summary>
    public static string PlaceOf(SnapshotDestination destination) =>
        $"The destination {AllowedDestinations.Describe(destination)} ";

    public static string HashOf(string text) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 4);

    public static V1Condition? ConditionOf(V1KvCluster cluster, string type) =>
        cluster.Status?.Conditions?.FirstOrDefault(each => each.Type == type);

    public static V1Condition Say(
        V1KvCluster cluster, string type, (string Status, string Reason, string Message) finding, DateTime now) => new()
        {
            Type = type,
            Status = finding.Status,
            Reason = finding.Reason,
            Message = finding.Message,
            LastTransitionTime = ConditionOf(cluster, type) is { } before && before.Status == finding.Status
                ? before.LastTransitionTime
                : now,
        };

    /// <summary>Saves a controller's part of a cluster's status if it has changed, and preserves the rest.</summary>
    /// <param name="own">All of the controller's conditions. A null stands for none.</param>
    public static async Task SaveAsync(
        IKubernetesClient client,
        V1KvCluster cluster,
        Action<KvClusterStatus> change,
        Func<V1Condition, bool> isOwn,
        IEnumerable<V1Condition?> own,
        CancellationToken cancellationToken)
    {
        V1KvCluster changed = KubernetesJson.Clone(cluster);
        changed.Status ??= new KvClusterStatus();
        change(changed.Status);
        IList<V1Condition> conditions =
            ConditionList.Replace(changed.Status.Conditions, isOwn, own.OfType<V1Condition>());
        if (conditions.Count > 0 || changed.Status.Conditions is not null)
            changed.Status.Conditions = conditions;
        bool isSame = KubernetesJson.Serialize(changed.Status) ==
            KubernetesJson.Serialize(cluster.Status ?? new KvClusterStatus());
        if (!isSame)
            await client.PatchStatusAsync(cluster, changed, cancellationToken);
    }

    public static T? Parse<T>(string? output)
        where T : class
    {
        try
        {
            return output is null ? null : JsonSerializer.Deserialize<T>(output, JsonSerializerOptions.Web);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Starts the Job, or reads its result.</summary>
    /// <param name="id">Tells this Job apart from others with the same command.</param>
    public Task<FolderOutcome> RunAsync(
        ClusterLayout layout, SnapshotDestination destination, string id, string[] command, CancellationToken token)
    {
        V1KvSnapshot folder = FolderOf(layout, destination);
        string name = SnapshotNames.JobOf(folder, $"{command[0]}-{id}"[..12]);
        return RunAsync(layout, folder, SnapshotJob.InFolder(folder, layout, name, command[0], command[1..]), token);
    }

    /// <summary>Starts a Job that was built for the folder, or reads the result of the one with its name.</summary>
    public async Task<FolderOutcome> RunAsync(
        ClusterLayout layout, V1KvSnapshot folder, V1Job job, CancellationToken token)
    {
        if (await client.GetAsync<V1Job>(job.Name(), layout.Namespace, token) is { } running)
            return await ReadAsync(running, token);
        if (await _obstacles.FindForReadingAsync(folder, token) is { } obstacle)
            return new FolderOutcome { Failure = obstacle };

        job.Metadata.OwnerReferences = [layout.Cluster.MakeOwnerReference()];
        return await _jobs.TryStartAsync(job, folder, layout, token) is { } refusal
            ? new FolderOutcome { Failure = ("NotAllowed", refusal) }
            : new FolderOutcome();
    }

    private async Task<FolderOutcome> ReadAsync(V1Job job, CancellationToken cancellationToken)
    {
        JobResult answer = await _jobs.ReadAsync(job, cancellationToken);
        V1JobCondition? failed = SnapshotJob.FailureOf(job);
        if (answer.Output is not null || (failed is null && !SnapshotJob.IsComplete(job) && !answer.HasEnded))
            return new FolderOutcome { Job = job, Output = answer.Output };
        string cause = answer.Trouble ?? failed?.Message ?? "The Job's result was lost.";

        // Earlier images print their usage instead of an error in JSON.
        bool isUnknownCommand = answer.HasEnded && !answer.HasReportedError &&
            !JobResources.Streams(job.Spec.Template.Spec!.Containers![0].Image!);
        return new FolderOutcome
        {
            Job = job,
            Failure = isUnknownCommand
                ? (FolderOutcome.ImageTooOld, "The members' image may be too old for this.")
                : ("JobFailed", cause),
        };
    }
}

/// <summary>The state of a Job in a folder. Without output and failure, it has not ended yet.</summary>
internal sealed record FolderOutcome
{
    public const string ImageTooOld = "ImageTooOld";

    public V1Job? Job { get; init; }

    public string? Output { get; init; }

    public (string Reason, string Message)? Failure { get; init; }

    /// <summary>Soon while the Job runs, and rarely after it has failed.</summary>
    public TimeSpan Recheck => TimeSpan.FromSeconds((Job, Failure, Output) switch
    {
        (_, null, null) => 2,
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
