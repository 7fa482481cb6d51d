using System.Net;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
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

    /// <summary>Warning events are ignored for this long after a Job is created, because warnings are common while a
    /// pod starts, and most of them resolve themselves.</summary>
    private static readonly TimeSpan StartGrace = TimeSpan.FromSeconds(20);

    public Task StartAsync(V1Job job, V1KvSnapshot snapshot, ClusterLayout layout, CancellationToken token) =>
        CreateAsync(job, layout, snapshot.Spec.Resources, token);

    /// <summary>Creates a Job with the CPU and memory of spec.snapshots.resources, or with defaults if that field is
    /// not set.</summary>
    public Task StartAsync(V1Job job, ClusterLayout layout, CancellationToken cancellationToken) =>
        CreateAsync(job, layout, given: null, cancellationToken);

    /// <summary>Returns a hash of the settings that a Job takes from the cluster's spec. The hash includes the members'
    /// and the snapshots' resources, because the Job's own resources are derived from them.</summary>
    private static string SettingsOf(ClusterLayout layout)
    {
        V1ResourceRequirements?[] resources = [layout.Working.Spec.Resources, layout.Spec.Snapshots?.Resources];
        return ShortHash.Of(ToolPod.SettingsOf(layout) + KubernetesJson.Serialize(resources));
    }

    private static V1ResourceRequirements[] DefaultResourcesOf(V1Container container, ClusterLayout layout) =>
        container.Args is ["snapshot", not "restore", ..]
            ? JobResources.ForStreaming(layout.Working.Spec.Resources)
            : JobResources.DefaultsFor(layout.Working.Spec.Resources);

    /// <summary>Returns the bytes of temporary disk space that the container's kv-node command needs. A trial restore
    /// needs room for the whole database. A snapshot is streamed, and needs room only to compute its hash.</summary>
    private static long ScratchBytesOf(V1Container container, V1KvCluster cluster) => container.Args switch
    {
        ["archive", "verify", ..] => JobResources.ScratchForCopy(cluster),
        ["snapshot", "take", ..] => JobResources.ScratchForHash(JobResources.DatabaseBytesOf(cluster)),
        _ => 0,
    };

    /// <summary>Creates a Job, unless it already exists, after choosing its container's CPU, memory and temporary disk
    /// space. If there are several choices, the Job gets the first that the namespace's quotas and LimitRanges
    /// admit.</summary>
    /// <param name="given">The resources that the user has set for this Job; null to use spec.snapshots.resources, or
    /// else defaults that follow the members' resources.</param>
    private async Task CreateAsync(
        V1Job job, ClusterLayout layout, V1ResourceRequirements? given, CancellationToken cancellationToken)
    {
        // This hash later shows whether a Job that cannot start was built from settings that have since changed.
        job.SetAnnotation(Settings, SettingsOf(layout));
        V1Container container = job.Spec.Template.Spec.Containers[0];
        given ??= layout.Spec.Snapshots?.Resources;
        V1ResourceRequirements[] choices = given is null ? DefaultResourcesOf(container, layout) : [given];

        // "Scratch" is ephemeral storage. Choices that request it are added only if the Job needs much of it.
        V1ResourceRequirements[] choicesWithScratch =
            JobResources.WithScratch(choices, ScratchBytesOf(container, layout.Cluster));
        bool needsScratch = choicesWithScratch.Length > choices.Length;
        if (needsScratch)
        {
            bool nodesOfferScratch = await NodesOfferScratchAsync(cancellationToken);
            if (nodesOfferScratch)
                choices = choicesWithScratch;
        }

        container.Resources = choices is [var only]
            ? only
            : await ChooseResourcesAsync(job, choices, cancellationToken);
        try
        {
            await client.CreateAsync(job, OwnWrites.Real, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsAlreadyExists)
        {
            // An earlier reconcile pass has already created the Job.
        }
    }

    /// <summary>Creates the Job for a KvSnapshot, and returns a refusal by the API server instead of throwing
    /// it.</summary>
    /// <returns>A message that says why the API server rejected the Job, or null if the Job now exists.</returns>
    public Task<string?> TryStartAsync(
        V1Job job, V1KvSnapshot snapshot, ClusterLayout layout, CancellationToken cancellationToken) =>
        RefusalOfAsync(StartAsync(job, snapshot, layout, cancellationToken));

    /// <summary>Waits for the creation of a Job, and turns a refusal by the API server into a message for a
    /// status.</summary>
    /// <returns>The message, or null if the Job now exists.</returns>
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

    /// <summary>Reads a Job's progress and result from its pods and from the namespace's warning events. Warnings are
    /// ignored in the Job's first seconds, when most of them resolve themselves.</summary>
    public async Task<JobResult> ReadAsync(V1Job job, CancellationToken cancellationToken)
    {
        IList<V1Pod> pods =
            await client.ListAsync<V1Pod>(job.Namespace(), $"{ToolJob.Label}={job.Name()}", cancellationToken);
        IList<Corev1Event> warnings = await ListWarningsAsync(job, cancellationToken);
        bool isStarting = clock.GetUtcNow().UtcDateTime - job.CreationTimestamp() < StartGrace;
        return JobResult.Of(pods, job, isStarting ? [] : warnings);
    }

    /// <summary>Deletes a Job that cannot start and was built from settings that have since changed, so that the caller
    /// can create the Job again with the new settings. Returns whether the Job was deleted.</summary>
    /// <param name="answer">The Job's progress, as read from its pods.</param>
    public async Task<bool> DropIfStuckAsync(V1Job job, JobResult answer, ClusterLayout layout, CancellationToken token)
    {
        bool cannotStart = answer is { Problem: not null, HasStarted: false };
        bool isStuck = cannotStart && job.GetAnnotation(Settings) is { } usedHash && usedHash != SettingsOf(layout);
        if (isStuck)
            await client.DeleteAsync(job, "Background", token);
        return isStuck;
    }

    /// <summary>Finds out whether Kubernetes has failed the Job, or whether the Job's container has run for too long.
    /// This method does not delete the Job, so that the caller keeps seeing the failure instead of starting the Job
    /// again at once.</summary>
    /// <param name="answer">The Job's progress, as read from its pods.</param>
    /// <returns>A condition that describes the failure, or null if the Job has not failed.</returns>
    public V1JobCondition? FailureOf(V1Job job, JobResult answer) =>
        JobConditions.FailureOf(job) ?? JobDeadline.FindOverrun(job, answer.RunningSince, clock.GetUtcNow());

    /// <summary>Deletes a Job whose container has run for too long, or that has had no running container for too long.
    /// This is for callers that report the failure as final, because a Job that was reported as failed must not go on
    /// writing data.</summary>
    /// <param name="answer">The Job's progress, as read from its pods.</param>
    /// <param name="idleMax">How long the Job may be without a running container. The limit for a running container is
    /// stored in an annotation of the Job.</param>
    /// <returns>A condition that says why the Job has failed, whether this method ended the Job or Kubernetes did. Null
    /// if the Job has not failed.</returns>
    public async Task<V1JobCondition?> EndIfLateAsync(
        V1Job job, JobResult answer, TimeSpan idleMax, CancellationToken cancellationToken)
    {
        if (JobDeadline.FindOverrun(job, answer.RunningSince, clock.GetUtcNow()) is not { } overrun)
            return await FailIfIdleAsync(job, answer, idleMax, cancellationToken);
        await client.DeleteAsync(job, "Background", cancellationToken);
        return overrun;
    }

    /// <summary>Deletes a Job that has had no running container for <paramref name="idleMax"/>. The Job's own deadline
    /// allows for a large database, and would end the Job much later.</summary>
    /// <param name="answer">The Job's progress, as read from its pods.</param>
    /// <returns>A condition that says why the Job has failed, whether this method ended the Job or Kubernetes did. Null
    /// if the Job has not failed.</returns>
    public async Task<V1JobCondition?> FailIfIdleAsync(
        V1Job job, JobResult answer, TimeSpan idleMax, CancellationToken cancellationToken)
    {
        V1JobCondition? failure = JobConditions.FailureOf(job);

        // After a node is drained, a Job has no pod for some seconds, and nothing shows how long its last pod ran. Such
        // a Job must not count as idle since its creation.
        bool isBetweenPods = answer is { HasPods: false, Problem: null };
        bool isIdle = !isBetweenPods && clock.GetUtcNow().UtcDateTime - answer.IdleSince >= idleMax;
        bool isOver = failure is not null || answer.HasSucceeded || JobConditions.IsComplete(job);
        if (isOver || !isIdle)
            return failure;
        await client.DeleteAsync(job, "Background", cancellationToken);
        return new V1JobCondition { Reason = "DeadlineExceeded", Message = "its pod did not start in time" };
    }

    /// <summary>Deletes a failed pod that a sidecar keeps running, so that the Job makes its next attempt.</summary>
    /// <param name="answer">The Job's progress, which names such a pod if there is one.</param>
    public async Task RetryAsync(JobResult answer, CancellationToken cancellationToken)
    {
        if (answer.LingeringPod is { } pod)
            await client.DeleteAsync(pod, cancellationToken);
    }

    /// <summary>Checks a sample of the nodes for allocatable ephemeral storage. Some kubelets offer none, and a pod
    /// that requests ephemeral storage would then never be scheduled. Returns true if the nodes cannot be
    /// listed.</summary>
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
            // A namespace-scoped operator is not allowed to list nodes. Nearly all nodes offer ephemeral storage.
            return true;
        }
    }

    /// <summary>Returns the first choice of resources that the namespace's quotas and LimitRanges admit, which a dry
    /// run of the Job's pod reveals. If every choice is rejected, returns the first choice.</summary>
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
                // This choice was rejected, so the loop tries the next. If every choice is rejected, the Job is still
                // created, and its events report why it gets no pod.
            }
        }

        return choices[0];
    }

    /// <summary>Lists the warning events in a Job's namespace, which may explain why the Job's pod does not start.
    /// Returns none if the API server refuses the request.</summary>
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
