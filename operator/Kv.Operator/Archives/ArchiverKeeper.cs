using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Snapshots;

namespace Kv.Operator.Archives;

/// <summary>Ensures that a cluster with an archive has one up-to-date archiver pod, and other clusters have none. An
/// old and a new pod may overlap, because concurrent archivers cannot damage the archive.</summary>
internal sealed class ArchiverKeeper(IKubernetesClient client, TimeProvider clock)
{
    /// <summary>Pod annotation with a short hash of the bucket's credentials. The archiver reads them only at startup,
    /// so the pod is replaced when the hash changes.</summary>
    private const string BucketKey = "kvoperator.io/credentials-hash";

    /// <summary>How long a pod may be unready while its container runs. The pod has no readiness probe, so this state
    /// means that its node has stopped responding.</summary>
    private static readonly TimeSpan SilentNodeLimit = TimeSpan.FromSeconds(30);

    private readonly SnapshotPrerequisites _obstacles = new(client);

    /// <returns>The pod if there is one, and why it does not run if that is known.</returns>
    public async Task<(V1Pod? Pod, (string Reason, string Message)? Problem)> KeepAsync(
        ClusterLayout layout, CancellationToken cancellationToken)
    {
        string selector = $"{ArchiverPod.Label}={layout.Name}";
        V1Pod[] pods =
        [
            .. (await client.ListAsync<V1Pod>(layout.Namespace, selector, cancellationToken))
                .Where(pod => pod.IsOwnedBy(layout.Cluster) && pod.DeletionTimestamp() is null)
                .OrderBy(pod => pod.CreationTimestamp()),
        ];

        // A cluster has no ID during a restore. Keep the old pod, which may still have log entries to upload.
        bool isWanted = layout.ArchiveDestination is not null && !HasSlept(layout);
        if (layout.Spec.Paused == true || (isWanted && layout.Cluster.Status?.ClusterId is null))
            return (pods.FirstOrDefault(), null);
        V1Pod? wanted = isWanted ? ArchiverPod.Build(layout) : null;
        V1Secret? key = isWanted ? await FindKeyAsync(layout, cancellationToken) : null;

        // Operators before 10.4.0 salted the hash with the cluster's UID.
        bool HasOldKey(V1Pod pod) => key is not null && pod.GetAnnotation(BucketKey) is { } held &&
            held != key.Fingerprint() && held != key.Fingerprint(layout.Uid);
        V1Pod? kept = pods.FirstOrDefault(pod => !HasOldKey(pod) &&
            pod.GetAnnotation(Names.TemplateHash) == wanted?.GetAnnotation(Names.TemplateHash) && !IsDead(pod) &&
            !LacksScratch(pod, layout));
        foreach (V1Pod pod in pods.Where(pod => pod != kept))
            await client.DeleteAsync(pod, cancellationToken);
        if (kept is not null || wanted is null)
            return (kept, kept is not null && TroubleOf(kept) is { } trouble ? ("PodNotRunning", trouble) : null);

        if (await _obstacles.FindAsync(ArchiverPod.FolderOf(layout), cancellationToken) is { } obstacle)
            return (null, obstacle);
        if (key is not null)
            wanted.SetAnnotation(BucketKey, key.Fingerprint());
        try
        {
            long scratch = pods.Any(pod => LacksScratch(pod, layout)) ? 0 : ScratchOf(layout);
            return (await CreateAsync(wanted, scratch, cancellationToken), null);
        }
        catch (KubernetesException refused) when (refused.IsInvalid || refused.IsForbidden)
        {
            return (null, ("NotAllowed", $"The API server rejected the archiver's pod: {refused.Status.Message}"));
        }
    }

    /// <summary>Requests the scratch space if the namespace admits that. It is not part of the template's hash, so it
    /// restarts no archiver.</summary>
    private async Task<V1Pod> CreateAsync(V1Pod pod, long scratchBytes, CancellationToken cancellationToken)
    {
        var options = new WriteOptions { FieldManager = Names.FieldManager };
        V1Container container = pod.Spec.Containers[0];
        var choices = new Queue<V1ResourceRequirements>(JobResources.WithScratch([container.Resources], scratchBytes));
        while (true)
        {
            container.Resources = choices.Dequeue();
            try
            {
                return await client.CreateAsync(pod, options, cancellationToken);
            }
            catch (KubernetesException refused) when (!refused.IsServerFault && choices.Count > 0)
            {
                // Try the next choice.
            }
        }
    }

    /// <summary>Whether no node has the scratch space that the operator added. An archiver without it is better than
    /// none.</summary>
    private static bool LacksScratch(V1Pod pod, ClusterLayout layout)
    {
        V1PodCondition? scheduled = pod.Status.Conditions?.FirstOrDefault(each => each.Type == "PodScheduled");
        if (scheduled?.Message?.Contains(JobResources.Ephemeral, StringComparison.Ordinal) != true)
            return false;

        // A request from the user or from a LimitRange would come back with the next pod.
        V1ResourceRequirements own = layout.Working.Spec.Archive?.Resources ?? new();
        long added = ScratchOf(layout) >> 20 << 20;
        return JobResources.WithScratch([own], added).Length > 1 && pod.Spec.Containers.Any(container =>
            container.Resources?.Requests?.TryGetValue(JobResources.Ephemeral, out var amount) == true &&
            amount.ToInt64() == added);
    }

    // The pod outlives the database's present size, so its scratch space follows the quota.
    private static long ScratchOf(ClusterLayout layout) => JobResources.ScratchForHash(layout.Working.QuotaBytes);

    /// <returns>Null without usable credentials, so that a deleted Secret does not stop a working archiver.</returns>
    private async Task<V1Secret?> FindKeyAsync(ClusterLayout layout, CancellationToken cancellationToken)
    {
        var access = StoreAccess.Of(layout.ArchiveDestination!);
        V1Secret? secret = access.Secret is { } name
            ? await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken)
            : null;
        return secret is not null && access.MissingKeys(secret).Count == 0 ? secret : null;
    }

    // After the members have stopped, the archiver gets two intervals to upload the entries that it has read.
    private bool HasSlept(ClusterLayout layout) =>
        layout.Cluster.Status?.Hibernation is { Step: nameof(Planning.HibernationStep.Asleep), Since: { } since } &&
        (clock.GetUtcNow().UtcDateTime - since).TotalSeconds > 2 * layout.Spec.Archive!.IntervalSeconds;

    private static V1ContainerStatus? ContainerOf(V1Pod pod, string name = ArchiverPod.Container) =>
        pod.Status.ContainerStatuses?.FirstOrDefault(each => each.Name == name);

    private bool IsDead(V1Pod pod) => pod.Status.Phase is "Failed" or "Succeeded" ||
        (ContainerOf(pod)?.State?.Running is not null && pod.Status.ContainerStatuses!.All(each => each.Ready) &&
            pod.Spec.ReadinessGates is not { Count: > 0 } &&
            pod.Status.Conditions?.Any(each => each is { Type: "Ready", Status: not "True" } &&
                clock.GetUtcNow().UtcDateTime - each.LastTransitionTime > SilentNodeLimit) == true);

    internal static string? TroubleOf(
        V1Pod pod, string name = ArchiverPod.Container, string resources = "spec.archive.resources")
    {
        V1ContainerStatus? container = ContainerOf(pod, name);
        V1ContainerStateTerminated? ended = container?.State?.Terminated ?? container?.LastState?.Terminated;
        string? trouble = (container?.State, ended) switch
        {
            ({ Running: not null }, _) => null,
            (_, { Reason: "OOMKilled" }) => $"ran out of memory. Raise the limit in {resources}",
            (_, not null) => $"exited with code {ended.ExitCode}: " +
                (JobResult.Parse<Failure>(ended.Message)?.Error ?? ContainerError.Of(ended.Message)),
            ({ Waiting: { Reason: not ("ContainerCreating" or "PodInitializing") } waiting }, _) =>
                $"cannot start ({waiting.Reason}): {PullError.Of(pod) ?? waiting.Message}",
            _ => pod.Status.Conditions?.FirstOrDefault(each => each is { Type: "PodScheduled", Status: "False" })
                is { } unscheduled ? $"cannot be scheduled: {unscheduled.Message}" : null,
        };
        return trouble is null ? null : $"The pod {pod.Name()} {trouble.TrimEnd('.')}.";
    }

    private sealed record Failure(string? Error);
}
