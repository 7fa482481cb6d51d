using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Resources.Pods;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Backups.Archives;

/// <summary>Decides which archiver a cluster needs, if any, and when the previous one may stop.</summary>
internal sealed class ArchiverKeeper(IKubernetesClient client, TimeProvider clock)
{
    /// <summary>Pod annotation with a short hash of the bucket's credentials. The archiver reads them only at startup,
    /// so the pod is replaced when the hash changes.</summary>
    private const string BucketKey = "kvoperator.io/credentials-hash";

    private static readonly TimeSpan FirstAnswerMax = TimeSpan.FromSeconds(20);

    private readonly ToolPodKeeper _pods = new(client, clock);

    public async Task<KeptPod> KeepAsync(ClusterLayout layout, CancellationToken token)
    {
        if (layout.ArchiveDestination is null || HasSlept(layout))
        {
            await StopAsync(layout, token);
            return new KeptPod();
        }

        V1Pod[] pods = await _pods.ListAsync(layout, ArchiverPod.LabelOf(layout), token);

        // A cluster has no ID during a restore. The old pod may still have log entries to upload.
        if (layout.Cluster.Status?.ClusterId is null)
            return new KeptPod { Current = ToolPodKeeper.LiveOf(layout, pods).FirstOrDefault() };
        return await _pods.KeepAsync(layout, await DescribeAsync(layout, pods, token), pods, token);
    }

    public Task StopAsync(ClusterLayout layout, CancellationToken token) =>
        _pods.StopAsync(layout, ArchiverPod.LabelOf(layout), token);

    /// <summary>Stops the earlier archiver as soon as the current one has written. An image that does not report that
    /// need only have opened the archive.</summary>
    public async Task RetirePredecessorAsync(KeptPod kept, ArchiverReport? report, CancellationToken token)
    {
        if (kept is not { Current: { } current, Predecessor: { } predecessor })
            return;

        // A successor that the operator cannot reach probably writes too.
        DateTime? runningSince = ToolPodHealth.RunningSince(current, ArchiverPod.Container);
        bool isSilent = report is null && clock.GetUtcNow().UtcDateTime - runningSince > FirstAnswerMax;
        if (report is { Until: not null, HasWritten: not false } || isSilent)
            await client.DeleteAsync(predecessor, token);
    }

    private async Task<WantedPod> DescribeAsync(ClusterLayout layout, V1Pod[] pods, CancellationToken token)
    {
        V1Pod pod = ArchiverPod.Build(layout);
        V1Secret? key = await FindKeyAsync(layout, token);
        if (key is not null)
            pod.SetAnnotation(BucketKey, key.Fingerprint());

        // The scratch space is not part of the template's hash, so it restarts no archiver.
        long scratchBytes = pods.Any(each => LacksScratch(each, layout)) ? 0 : ScratchOf(layout);
        return new WantedPod(pod, "spec.archive.resources")
        {
            FindProblemAsync = () => new SnapshotPrerequisites(client).FindAsync(ArchiverPod.FolderOf(layout), token),
            Resources = JobResources.WithScratch([pod.Spec.Containers[0].Resources], scratchBytes),
            IsUnfit = other => HasOldKey(other, key, layout) || LacksScratch(other, layout),

            // A restore from a base for new keys must meet no later segment that needs the old ones.
            MayRunBeside = other => ArchiverPod.RecipientsOf(other) == ArchiverPod.RecipientsOf(pod),
        };
    }

    // Operators before 10.4.0 salted the hash with the cluster's UID.
    private static bool HasOldKey(V1Pod pod, V1Secret? key, ClusterLayout layout) =>
        key is not null && pod.GetAnnotation(BucketKey) is { } held &&
        held != key.Fingerprint() && held != key.Fingerprint(layout.Uid);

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
        layout.Cluster.Status?.Hibernation is { Step: nameof(HibernationStep.Asleep), Since: { } since } &&
        (clock.GetUtcNow().UtcDateTime - since).TotalSeconds > 2 * layout.Spec.Archive!.IntervalSeconds;
}
