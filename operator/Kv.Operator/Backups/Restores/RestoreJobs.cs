using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Backups.Restores;

/// <summary>Runs the Jobs of a KvRestore, each on the volume of a member that is not running. A Job that reads a backup
/// has the service account and the labels of the Job that wrote the backup, so that members never need access to
/// backups.</summary>
internal sealed class RestoreJobs(IKubernetesClient client, TimeProvider clock)
{
    /// <summary>Job label whose value is the UID of the KvRestore.</summary>
    private const string Label = "kvoperator.io/restore";

    private const int TtlSeconds = 86_400;

    /// <summary>How long after a KvRestore's creation a Job whose result is lost is started again.</summary>
    private static readonly TimeSpan RepeatWindow = TimeSpan.FromHours(12);

    /// <summary>How long a Job's pod may take to start. It allows time for an autoscaler to add a node.</summary>
    private static readonly TimeSpan StartMax = TimeSpan.FromMinutes(10);

    /// <summary>How long a Job may stay without a pod, for example because the API server rejects the pod.</summary>
    private static readonly TimeSpan RejectionMax = TimeSpan.FromMinutes(1);

    private readonly JobRunner _runner = new(client, clock);

    /// <summary>Builds the Job that restores a snapshot, or a moment of the cluster's archive, onto the volume of a
    /// future member.</summary>
    /// <param name="source">The backup to restore, and how to reach it.</param>
    /// <param name="serviceAccount">The service account that may read the backup; null for the default.</param>
    public static V1Job Fill(RestoreContext context, string member, RestoreSource source, string? serviceAccount)
    {
        List<string> arguments = VolumePreparation.RestoreArguments(context.Layout, member, source);
        if (source.Archive is not null)
        {
            arguments.Add($"--message-file={ToolPod.MessageFile}");
            if (context.Layout.Cluster.Status.ClusterId is { } id)
                arguments.Add($"--cluster-id={id}");
        }

        V1Job job = Build(context, member, serviceAccount, arguments);
        V1PodTemplateSpec pod = job.Spec.Template;
        VolumePreparation.AddSource(pod.Metadata!, pod.Spec!, pod.Spec!.Containers![0], context.Layout, source);
        TokenReset.AddTo(pod.Spec.Containers[0], context.Layout, context.CreatedAt);

        // With the variable KV_CLUSTER_REVISION, the Job waits until the archived log has reached the cluster's
        // revision. Without a working archiver that wait is pointless. A restore to just before a key's deletion
        // (beforeDeletionOf) waits anyway, because in an incomplete log the Job could pick an earlier deletion of that
        // key.
        bool isArchiving = StoredArchive.Read(context.Layout.Cluster).IsAdvancing;
        if (context is { From.Archive: { } moment, ClusterRevision: { } revision } &&
            (isArchiving || moment.BeforeDeletionOf is not null))
        {
            (pod.Spec.Containers[0].Env ??= []).Add(
                new V1EnvVar { Name = "KV_CLUSTER_REVISION", Value = $"{revision}" });
        }

        return job;
    }

    /// <summary>Builds the Job that restores a moment from before the cluster's promotion onto a future member's
    /// volume. The Job reads the archive of the cluster that the promotion has replaced.</summary>
    public static V1Job FillFromReplaced(RestoreContext context, string member, RestoreSource source)
    {
        List<string> arguments = VolumePreparation.RestoreArguments(context.Layout, member, source);
        arguments.Add($"--message-file={ToolPod.MessageFile}");
        string? serviceAccount = context.Layout.Spec.Standby!.ServiceAccountName;
        V1Job job = Build(context, member, serviceAccount, arguments, NameOfSecond(context, member));
        V1PodTemplateSpec pod = job.Spec.Template;
        V1Container container = pod.Spec!.Containers![0];
        VolumePreparation.AddSource(pod.Metadata!, pod.Spec, container, context.Layout, source);
        TokenReset.AddTo(container, context.Layout, context.CreatedAt);

        // If the archive does not record the promotion, status.standby names the source until it has been notified.
        KvClusterStatus status = context.Layout.Cluster.Status;
        KvPredecessorStatus? replaced = status.Archive?.TakenOverFrom;
        var earlier = new EarlierCluster(replaced?.ClusterId ?? status.Standby?.SourceId, replaced?.Revision);
        container.Env.Add(new V1EnvVar { Name = EarlierCluster.Variable, Value = $"{earlier}" });
        return job;
    }

    /// <summary>Builds the Job that reports what a stopped member's volume holds, so that a restore from old volumes
    /// can choose the volume with the most recent log.</summary>
    public static V1Job Inspect(RestoreContext context, string member) => Build(
        context,
        member,
        serviceAccount: null,
        [
            "data", "inspect", .. VolumePreparation.DirectoryFlags(context.Layout.Spec.Storage.Log is not null),
            $"--result-file={ToolPod.MessageFile}",
        ]);

    /// <summary>Reads whether the KvRestore's Job on this member's volume is running, done or failed. A Job whose pod
    /// has not started in time counts as failed.</summary>
    /// <returns>Null if the Job does not exist.</returns>
    public Task<JobState?> FindAsync(RestoreContext context, string member, CancellationToken cancellationToken) =>
        ReadAsync(context, NameOf(context, member), cancellationToken);

    /// <summary>Reads the state of the Job that <see cref="FillFromReplaced"/> builds.</summary>
    /// <returns>Null if the Job does not exist.</returns>
    public Task<JobState?> FindFromReplacedAsync(RestoreContext context, string member, CancellationToken token) =>
        ReadAsync(context, NameOfSecond(context, member), token);

    /// <summary>Deletes the Job that <see cref="Fill"/> has built, so that it makes no further attempt.</summary>
    public async Task DeleteFirstAsync(RestoreContext context, string member, CancellationToken token)
    {
        if (await client.GetAsync<V1Job>(NameOf(context, member), context.Layout.Namespace, token) is { } job)
            await client.DeleteAsync(job, "Background", token);
    }

    /// <summary>Finds out whether the KvRestore's Job with this name is still running, has succeeded, or has failed or
    /// is stuck for good.</summary>
    private async Task<JobState?> ReadAsync(RestoreContext context, string name, CancellationToken cancellationToken)
    {
        V1Job? job = await client.GetAsync<V1Job>(name, context.Layout.Namespace, cancellationToken);
        if (job is null)
            return null;
        if (!job.IsOwnedBy(context.Restore))
            return new JobState.Failed($"the Job {job.Name()} exists, and does not belong to this KvRestore");
        JobResult result = await _runner.ReadAsync(job, cancellationToken);
        if (result.HasSucceeded)
            return new JobState.Done(result.Output);

        // The Job is complete, but its result is gone, because a node drain also removes pods that have ended. Deleting
        // the Job makes the caller start another, which finds the restored data and gives the same result.
        if (JobConditions.IsComplete(job) &&
            clock.GetUtcNow().UtcDateTime < context.Restore.CreationTimestamp() + RepeatWindow)
        {
            await client.DeleteAsync(job, "Background", cancellationToken);
            return new JobState.Running("");
        }

        V1JobCondition? failure = await _runner.EndIfLateAsync(job, result, JobDeadline.IdleMax, cancellationToken);
        TimeSpan? waited = clock.GetUtcNow().UtcDateTime - (result.AttemptSince ?? job.CreationTimestamp());
        bool isStuck = result.Problem is not null && waited >= (result.HasPods ? StartMax : RejectionMax);
        bool hasFailed = failure is not null || result.HasEnded || isStuck || JobConditions.IsComplete(job);
        string cause = result.Problem ?? failure?.Message ?? "the Job's result was lost";
        if (hasFailed)
            return new JobState.Failed(cause, result.Failure);
        return new JobState.Running(result.Problem is { } problem ? $": {problem.TrimEnd('.')}" : "");
    }

    /// <exception cref="KubernetesException">The API server rejected the Job.</exception>
    public Task StartAsync(V1Job job, ClusterLayout layout, CancellationToken cancellationToken) =>
        _runner.StartAsync(job, layout, cancellationToken);

    /// <summary>Deletes all Jobs of a KvRestore, with their pods. Finished Jobs must be deleted too, because a pod
    /// keeps its claim from being deleted even after the pod has ended.</summary>
    public async Task DeleteAsync(string? @namespace, string restoreUid, CancellationToken cancellationToken)
    {
        foreach (V1Job job in await client.ListAsync<V1Job>(@namespace, $"{Label}={restoreUid}", cancellationToken))
            await client.DeleteAsync(job, "Background", cancellationToken);
    }

    private static string NameOf(RestoreContext context, string member) =>
        $"{member}-restore-{ShortHash.Of(context.Restore.Uid())}";

    private static string NameOfSecond(RestoreContext context, string member) =>
        $"{member}-restore-{ShortHash.Of($"{context.Restore.Uid()} replaced")}";

    /// <summary>Builds a Job that belongs to the KvRestore, mounts the member's volumes, and runs kv-node with the
    /// given arguments.</summary>
    private static V1Job Build(
        RestoreContext context, string member, string? serviceAccount, List<string> arguments, string? name = null)
    {
        V1Job job = ToolJob.Build(context.Layout, context.Restore, name ?? NameOf(context, member), serviceAccount);
        job.SetLabel(Label, context.Restore.Uid());
        JobDeadline.SetForData(job);
        ToolJob.KeepNode(job);
        job.Spec.TtlSecondsAfterFinished = TtlSeconds;
        V1PodSpec pod = job.Spec.Template.Spec!;
        pod.Containers![0].Args = arguments;
        VolumePreparation.Mount(pod, context.Layout, member);
        return job;
    }
}

/// <summary>The state of a KvRestore's Job: running, done or failed.</summary>
internal abstract record JobState
{
    /// <summary>The Job has not ended yet.</summary>
    /// <param name="Suffix">The cause of a delay, to append to a sentence; empty if there is none.</param>
    public sealed record Running(string Suffix) : JobState;

    public sealed record Done(string? Output) : JobState;

    /// <summary>The Job has failed, or cannot start.</summary>
    /// <param name="Kind">The kind of error that kv-node has reported; null if it has reported none.</param>
    public sealed record Failed(string Cause, JobFailure? Kind = null) : JobState;
}
