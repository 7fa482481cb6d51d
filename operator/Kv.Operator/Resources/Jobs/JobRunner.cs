using System.Net;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Members.EarlierReleases;
using Kv.Operator.Resources.ApiCalls;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Resources.Jobs;

/// <summary>Starts the operator's Jobs and reads their progress and results.</summary>
/// <remarks>A Job has no access to the Kubernetes API, so it returns its result in its termination message. The
/// operator passes /dev/termination-log in --message-file or --result-file. kv-node writes one JSON object there: the
/// result with exit code 0, or an "error" and its "reason". If it fails without writing the file, the kubelet uses the
/// end of the log instead. The message is limited to 4 KiB, so long listings take one Job per page. On each pass the
/// reconciler lists the Job's pods, and <see cref="JobResult"/> reads the state of the kv-node container. The Job's own
/// status is not enough, because an injected sidecar can keep it from completing. If a pod cannot be created or
/// started, warning events supply the cause. A Job's name is deterministic, and the reconciler saves the result in a
/// status before it deletes the Job, so a restarted operator finds the same Job and reads it again. If the Job exceeds
/// its deadline, or its pod is deleted before it was read, there is no result, and the caller either runs the Job again
/// or reports a failure.</remarks>
internal sealed class JobRunner(IKubernetesClient client, TimeProvider clock)
{
    private const string Settings = $"{Names.Group}/job-settings";

    /// <summary>Warnings are common while a pod starts, and most resolve themselves within this time.</summary>
    private static readonly TimeSpan StartGrace = TimeSpan.FromSeconds(20);

    public Task StartAsync(V1Job job, V1KvSnapshot snapshot, ClusterLayout layout, CancellationToken token) =>
        CreateAsync(job, layout, snapshot.Spec.Resources, token);

    /// <summary>Starts a Job with the resources of the cluster's snapshots.</summary>
    public Task StartAsync(V1Job job, ClusterLayout layout, CancellationToken cancellationToken) =>
        CreateAsync(job, layout, given: null, cancellationToken);

    /// <summary>Covers what a Job takes from the spec, also the resources from which its own are derived.</summary>
    private static string SettingsOf(ClusterLayout layout)
    {
        V1ResourceRequirements?[] resources = [layout.Working.Spec.Resources, layout.Spec.Snapshots?.Resources];
        return ShortHash.Of(ToolPod.SettingsOf(layout) + KubernetesJson.Serialize(resources));
    }

    private static V1ResourceRequirements[] DefaultsOf(V1Container container, ClusterLayout layout) =>
        container.Args is ["snapshot", not "restore", ..] && JobImages.Streams(container.Image)
            ? JobResources.ForStreaming(layout.Working.Spec.Resources)
            : JobResources.DefaultsFor(layout.Working.Spec.Resources);

    private static long ScratchOf(V1Container container, V1KvCluster cluster)
    {
        bool isToS3 = container.Args?.Any(flag => flag.StartsWith("--to=s3:", StringComparison.Ordinal)) == true;
        return container.Args switch
        {
            ["archive", "verify", ..] => JobResources.ScratchForCopy(cluster),
            ["snapshot", "take", ..] when JobImages.Streams(container.Image) =>
                JobResources.ScratchForHash(JobResources.DatabaseBytesOf(cluster)),
            ["snapshot", "take", ..] when isToS3 => JobResources.ScratchForCopy(cluster),
            _ => 0,
        };
    }

    private async Task CreateAsync(
        V1Job job, ClusterLayout layout, V1ResourceRequirements? given, CancellationToken cancellationToken)
    {
        job.SetAnnotation(Settings, SettingsOf(layout));
        V1Container container = job.Spec.Template.Spec.Containers[0];
        given ??= layout.Spec.Snapshots?.Resources;
        V1ResourceRequirements[] choices = given is null ? DefaultsOf(container, layout) : [given];
        V1ResourceRequirements[] more = JobResources.WithScratch(choices, ScratchOf(container, layout.Cluster));
        if (more.Length > choices.Length && await NodesOfferScratchAsync(cancellationToken))
            choices = more;
        container.Resources = choices is [var only]
            ? only
            : await ChooseResourcesAsync(job, choices, cancellationToken);
        try
        {
            await client.CreateAsync(job, OwnWrites.Real, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsAlreadyExists)
        {
            // An earlier reconcile created it.
        }
    }

    /// <returns>Why the API server rejected the Job; null if it exists now.</returns>
    public Task<string?> TryStartAsync(
        V1Job job, V1KvSnapshot snapshot, ClusterLayout layout, CancellationToken cancellationToken) =>
        RefusalOfAsync(StartAsync(job, snapshot, layout, cancellationToken));

    /// <inheritdoc cref="TryStartAsync"/>
    public static async Task<string?> RefusalOfAsync(Task starting)
    {
        try
        {
            await starting;
            return null;
        }
        catch (KubernetesException exception) when (
            exception.IsInvalid || exception.IsForbidden || exception.Code == HttpStatusCode.BadRequest)
        {
            return $"The API server rejected the snapshot's Job: {exception.Status.Message}";
        }
    }

    public async Task<JobResult> ReadAsync(V1Job job, CancellationToken cancellationToken)
    {
        IList<V1Pod> pods =
            await client.ListAsync<V1Pod>(job.Namespace(), $"{ToolJob.Label}={job.Name()}", cancellationToken);
        IList<Corev1Event> warnings = await ListWarningsAsync(job, cancellationToken);
        bool isStarting = clock.GetUtcNow().UtcDateTime - job.CreationTimestamp() < StartGrace;
        return JobResult.Of(pods, job, isStarting ? [] : warnings);
    }

    /// <summary>Deletes a Job that cannot start and has outdated settings, so that the caller starts another.</summary>
    public async Task<bool> DropIfStuckAsync(V1Job job, JobResult answer, ClusterLayout layout, CancellationToken token)
    {
        bool isStuck = answer is { Problem: not null, HasStarted: false } &&
            job.GetAnnotation(Settings) is { } used && used != SettingsOf(layout);
        if (isStuck)
            await client.DeleteAsync(job, "Background", token);
        return isStuck;
    }

    /// <summary>Finds out whether Kubernetes has failed the Job, or whether its container has run for too long. The Job
    /// stays, so that a caller that would otherwise start it again at once keeps seeing the failure.</summary>
    /// <returns>Null if the Job has not failed.</returns>
    public V1JobCondition? FailureOf(V1Job job, JobResult answer) =>
        JobConditions.FailureOf(job) ?? JobDeadline.FindOverrun(job, answer.RunningSince, clock.GetUtcNow());

    /// <summary>Deletes a Job whose container has run for too long, or has not started in time. This is for callers
    /// that report a final failure, after which the Job must not go on writing.</summary>
    /// <returns>Why the Job has failed, in one of these ways or in another; null if it has not.</returns>
    public async Task<V1JobCondition?> EndIfLateAsync(
        V1Job job, JobResult answer, TimeSpan idleMax, CancellationToken cancellationToken)
    {
        if (JobDeadline.FindOverrun(job, answer.RunningSince, clock.GetUtcNow()) is not { } overrun)
            return await FailIfIdleAsync(job, answer, idleMax, cancellationToken);
        await client.DeleteAsync(job, "Background", cancellationToken);
        return overrun;
    }

    /// <summary>Deletes a Job that has had no running container for too long. Its deadline allows for a large
    /// database, and would end it much later.</summary>
    /// <returns>Why the Job has failed, in this way or in another; null if it has not.</returns>
    public async Task<V1JobCondition?> FailIfIdleAsync(
        V1Job job, JobResult answer, TimeSpan idleMax, CancellationToken cancellationToken)
    {
        V1JobCondition? failure = JobConditions.FailureOf(job);

        // After a drain, a Job has no pod for some seconds, and nothing shows how long the last one ran.
        bool isBetweenPods = answer is { HasPods: false, Problem: null };
        bool isIdle = !isBetweenPods && clock.GetUtcNow().UtcDateTime - answer.IdleSince >= idleMax;
        if (failure is not null || !isIdle || answer.HasSucceeded || JobConditions.IsComplete(job))
            return failure;
        await client.DeleteAsync(job, "Background", cancellationToken);
        return new V1JobCondition { Reason = "DeadlineExceeded", Message = "its pod did not start in time" };
    }

    /// <summary>Deletes a failed pod that a sidecar keeps running, so that the Job makes its next attempt.</summary>
    public async Task RetryAsync(JobResult answer, CancellationToken cancellationToken)
    {
        if (answer.LingeringPod is { } pod)
            await client.DeleteAsync(pod, cancellationToken);
    }

    /// <summary>Some kubelets offer no ephemeral storage, so a pod that requests it is never scheduled.</summary>
    private async Task<bool> NodesOfferScratchAsync(CancellationToken cancellationToken)
    {
        try
        {
            var sample = new ListOptions { Limit = 10 };
            IList<V1Node> nodes = (await client.ListPageAsync<V1Node>(sample, cancellationToken)).Items;
            return nodes.Count == 0 ||
                nodes.Any(node => node.Status?.Allocatable?.ContainsKey(JobResources.Ephemeral) == true);
        }
        catch (KubernetesException)
        {
            return true; // A namespace-scoped operator may not list nodes, and nearly all nodes offer it.
        }
    }

    /// <summary>The first choice that the namespace's quotas and LimitRanges admit.</summary>
    private async Task<V1ResourceRequirements> ChooseResourcesAsync(
        V1Job job, V1ResourceRequirements[] choices, CancellationToken cancellationToken)
    {
        var pod = new V1Pod
        {
            Metadata = new V1ObjectMeta
            {
                Name = job.Name(),
                NamespaceProperty = job.Namespace(),
                Labels = job.Spec.Template.Metadata!.Labels,
                Annotations = job.Spec.Template.Metadata.Annotations,
            },
            Spec = job.Spec.Template.Spec!,
        };
        foreach (V1ResourceRequirements choice in choices)
        {
            pod.Spec.Containers![0].Resources = choice;
            try
            {
                await client.CreateAsync(pod, OwnWrites.DryRun, cancellationToken);
                return choice;
            }
            catch (KubernetesException exception) when (!exception.IsServerFault)
            {
                // If every choice is rejected, the Job's events report why.
            }
        }

        return choices[0];
    }

    private async Task<IList<Corev1Event>> ListWarningsAsync(V1Job job, CancellationToken cancellationToken)
    {
        try
        {
            var options = new ListOptions { Namespace = job.Namespace(), FieldSelector = "type=Warning" };
            return (await client.ListPageAsync<Corev1Event>(options, cancellationToken)).Items;
        }
        catch (KubernetesException)
        {
            return []; // Events only improve the message, and a hand-written role may not allow listing them.
        }
    }
}
