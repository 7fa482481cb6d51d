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

/// <summary>Decides which archiver a cluster needs, if any, and when an archiver with earlier settings may stop.
/// </summary>
internal sealed class ArchiverKeeper(IKubernetesClient client, TimeProvider clock)
{
    /// <summary>Pod annotation with a short hash of the bucket's credentials. The archiver reads them only at startup,
    /// so the pod is replaced when the hash changes.</summary>
    private const string CredentialsHash = "kvoperator.io/credentials-hash";

    private static readonly TimeSpan FirstAnswerMax = TimeSpan.FromSeconds(20);

    private readonly ToolPodKeeper _pods = new(client, clock);

    /// <summary>Creates or replaces the archiver, so that it has the present settings. The archiver is stopped instead
    /// if the spec configures no archive, or if the cluster has been hibernated for some time.</summary>
    /// <returns>The present archiver, any archiver with earlier settings that still runs, and any problem.</returns>
    public async Task<KeptPod> KeepAsync(ClusterLayout layout, CancellationToken token)
    {
        if (layout.ArchiveDestination is null || HasSlept(layout))
        {
            await StopAsync(layout, token);
            return new KeptPod();
        }

        V1Pod[] pods = await _pods.ListAsync(layout, ArchiverPod.LabelOf(layout), token);

        // A cluster has no ID during a restore. The running archiver is left alone until the cluster has an ID again,
        // because it may still have log entries to upload.
        if (layout.Cluster.Status?.ClusterId is null)
            return new KeptPod { Current = ToolPodKeeper.LiveOf(layout, pods).FirstOrDefault() };
        return await _pods.KeepAsync(layout, await DescribeAsync(layout, pods, token), pods, token);
    }

    public Task StopAsync(ClusterLayout layout, CancellationToken token) =>
        _pods.StopAsync(layout, ArchiverPod.LabelOf(layout), token);

    /// <summary>Deletes the archiver with earlier settings as soon as the current archiver has written to the archive.
    /// If the current archiver's image is too old to report writes, it is enough that it has opened the archive.
    /// </summary>
    public async Task RetirePredecessorAsync(KeptPod kept, ArchiverReport? report, CancellationToken token)
    {
        if (kept is not { Current: { } current, Predecessor: { } predecessor })
            return;

        // If the current archiver runs but has not answered for a while, the operator probably just cannot reach it, so
        // it is assumed to write to the archive too.
        DateTime? runningSince = ToolPodHealth.RunningSince(current, ArchiverPod.Container);
        bool isSilent = report is null && clock.GetUtcNow().UtcDateTime - runningSince > FirstAnswerMax;
        if (report is { Until: not null, HasWritten: not false } || isSilent)
            await client.DeleteAsync(predecessor, token);
    }

    /// <summary>Describes the archiver that should run, for the code that creates and replaces such pods. The
    /// description has the pod, the check of its prerequisites, and the tests for whether an existing pod must be
    /// replaced and whether it may run beside the new one.</summary>
    /// <param name="pods">The cluster's existing archiver pods.</param>
    private async Task<WantedPod> DescribeAsync(ClusterLayout layout, V1Pod[] pods, CancellationToken token)
    {
        V1Pod pod = ArchiverPod.Build(layout);
        V1Secret? credentials = await FindCredentialsAsync(layout, token);
        if (credentials is not null)
            pod.SetAnnotation(CredentialsHash, credentials.Fingerprint());

        // The request for scratch space is not part of the template's hash, so a change of that request restarts no
        // archiver.
        long scratchBytes = pods.Any(each => LacksScratch(each, layout)) ? 0 : ScratchOf(layout);
        return new WantedPod(pod, "spec.archive.resources")
        {
            FindProblemAsync = () => new SnapshotPrerequisites(client).FindAsync(ArchiverPod.FolderOf(layout), token),
            Resources = JobResources.WithScratch([pod.Spec.Containers[0].Resources], scratchBytes),
            IsUnfit = other => HasOldCredentials(other, credentials) || LacksScratch(other, layout),

            // The old and the new archiver may overlap only if they encrypt for the same keys. Otherwise a restore that
            // starts from a snapshot for the new keys could meet a later log segment that needs the old keys.
            MayRunBeside = other => ArchiverPod.RecipientsOf(other) == ArchiverPod.RecipientsOf(pod),
        };
    }

    /// <summary>Whether an archiver pod was started with other bucket credentials than the Secret holds now.</summary>
    private static bool HasOldCredentials(V1Pod pod, V1Secret? credentials) =>
        credentials is not null && pod.GetAnnotation(CredentialsHash) is { } hashInPod &&
        hashInPod != credentials.Fingerprint();

    /// <summary>Whether an archiver pod cannot be scheduled because no node has the scratch space that the operator
    /// requested for it. The next pod then omits that request, because an archiver without reserved scratch space is
    /// better than no archiver.</summary>
    private static bool LacksScratch(V1Pod pod, ClusterLayout layout)
    {
        V1PodCondition? scheduled = pod.Status.Conditions?.FirstOrDefault(each => each.Type == "PodScheduled");
        if (scheduled?.Message?.Contains(JobResources.Ephemeral, StringComparison.Ordinal) != true)
            return false;

        // Only a request that the operator added counts. A request from the user or from a LimitRange would also be in
        // the next pod, so replacing the pod would not help.
        V1ResourceRequirements configured = layout.Working.Spec.Archive?.Resources ?? new();
        long addedBytes = ScratchOf(layout) >> 20 << 20; // The request is rounded down to whole MiB.
        bool operatorAddsScratch = JobResources.WithScratch([configured], addedBytes).Length > 1;
        return operatorAddsScratch && pod.Spec.Containers.Any(container =>
            container.Resources?.Requests?.TryGetValue(JobResources.Ephemeral, out var amount) == true &&
            amount.ToInt64() == addedBytes);
    }

    /// <summary>Returns the bytes of temporary disk space to request for the archiver pod. The amount follows the
    /// database's size limit and not its present size, because the database can grow while the pod runs.</summary>
    private static long ScratchOf(ClusterLayout layout) => JobResources.ScratchForHash(layout.Working.QuotaBytes);

    /// <summary>Reads the Secret with the credentials of the bucket to which the archiver writes. The caller replaces
    /// an archiver that was started with other credentials.</summary>
    /// <returns>Null if the bucket's settings name no Secret, or if the Secret is missing or incomplete. With null, the
    /// caller does not compare credentials, so deleting the Secret does not stop a working archiver.</returns>
    private async Task<V1Secret?> FindCredentialsAsync(ClusterLayout layout, CancellationToken cancellationToken)
    {
        var access = StoreAccess.Of(layout.ArchiveDestination!);
        V1Secret? secret = access.Secret is { } name
            ? await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken)
            : null;
        return secret is not null && access.MissingKeys(secret).Count == 0 ? secret : null;
    }

    /// <summary>Whether the cluster has been hibernated for long enough to stop the pod that archives its log. After
    /// the members have stopped, that pod gets twice spec.archive.intervalSeconds to upload the log entries that it has
    /// already read.</summary>
    private bool HasSlept(ClusterLayout layout) =>
        layout.Cluster.Status?.Hibernation is { Step: nameof(HibernationStep.Asleep), Since: { } since } &&
        (clock.GetUtcNow().UtcDateTime - since).TotalSeconds > 2 * layout.Spec.Archive!.IntervalSeconds;
}
