using System.Net;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Objects;

namespace Kv.Operator.Snapshots;

/// <summary>Reconciles a KvSnapshot: waits for its prerequisites, records the start, runs a Job, and records the Job's
/// result. All names are deterministic, so a restarted operator finds the earlier work.
/// <code>
/// Pending ──► Running ──► Verifying ──► Done
///                └──► Failed
///
/// Pending: a prerequisite is missing.  Verifying: the Job has ended; its result is awaited.
/// </code></summary>
public sealed class SnapshotReconciler(
    IKubernetesClient client, ISnapshotEvents events, OperatorDefaults defaults, TimeProvider clock)
{
    /// <summary>The polling interval for missing prerequisites and pending pods.</summary>
    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AtOnce = TimeSpan.FromMilliseconds(50);

    private readonly SnapshotPrerequisites _obstacles = new(client);
    private readonly SnapshotRemoval _removal = new(client, events, defaults, clock);
    private readonly JobRunner _jobs = new(client, clock);

    /// <summary>Replaces the finalizer where the operator's permissions allow it. If null, the finalizer is used.
    /// </summary>
    public IDeletionWatch? Deletions { get; init; }

    public async Task<bool> NeedsFinalizerAsync(V1KvSnapshot snapshot, CancellationToken stop) =>
        snapshot.Spec.DeletionPolicy == SnapshotDeletion.Delete &&
        (Deletions is null || await Deletions.NeedsFinalizersAsync(snapshot.Namespace() ?? "", stop));

    /// <returns>The requeue delay; null for no requeue.</returns>
    /// <exception cref="KubernetesException">The API server rejected a request; retry later.</exception>
    public async Task<TimeSpan?> ReconcileAsync(string @namespace, string name, CancellationToken stop)
    {
        V1KvSnapshot? snapshot = await client.GetAsync<V1KvSnapshot>(name, @namespace, stop);
        if (snapshot is null)
            return null;
        if (snapshot.DeletionTimestamp() is not null)
            return await _removal.AdvanceAsync(snapshot, stop);
        if (await KeepFinalizerAsync(snapshot, stop))
            return AtOnce;
        if (SnapshotReport.IsOver(snapshot))
            return null;

        V1KvCluster? cluster = await client.GetAsync<V1KvCluster>(snapshot.Spec.Cluster, @namespace, stop);
        var layout = new ClusterLayout(cluster ?? new V1KvCluster(), defaults);
        V1Job? job = await client.GetAsync<V1Job>(SnapshotNames.TakeJobOf(snapshot), @namespace, stop);
        if (job is not null)
            return await FollowAsync(snapshot, job, stop);

        if (await _obstacles.FindAsync(snapshot, cluster, layout, stop) is not { } obstacle)
            return await BeginAsync(snapshot, layout, stop);
        return await AwaitAsync(snapshot, obstacle.Reason, obstacle.Message, stop);
    }

    /// <summary>Reports why the snapshot is pending. Fails it at its deadline, because it blocks later snapshots.
    /// </summary>
    private async Task<TimeSpan?> AwaitAsync(
        V1KvSnapshot snapshot, string reason, string message, CancellationToken stop)
    {
        DateTime now = clock.GetUtcNow().UtcDateTime;
        if (now - (SnapshotReport.SinceOf(snapshot) ?? now) < SnapshotJob.DeadlineOf(snapshot))
        {
            await ReportAsync(snapshot, SnapshotReport.Pending, reason, message, stop);
            return Recheck;
        }

        await ReportAsync(
            snapshot,
            SnapshotReport.Failed,
            "DeadlineExceeded",
            $"The snapshot did not start in time. {message}",
            stop);
        return null;
    }

    /// <summary>Adds or removes the finalizer. It is needed only if the file is to be deleted with the KvSnapshot.
    /// </summary>
    private async Task<bool> KeepFinalizerAsync(V1KvSnapshot snapshot, CancellationToken stop)
    {
        bool isWanted = await NeedsFinalizerAsync(snapshot, stop);
        if (snapshot.HasFinalizer(SnapshotNames.Finalizer) == isWanted)
            return false;
        V1KvSnapshot changed = KubernetesJson.Clone(snapshot);
        changed.Metadata.Finalizers ??= [];
        if (isWanted)
            changed.Metadata.Finalizers.Add(SnapshotNames.Finalizer);
        else
            changed.Metadata.Finalizers.Remove(SnapshotNames.Finalizer);
        await client.PatchAsync(snapshot, changed, stop);
        return true;
    }

    private async Task<TimeSpan?> BeginAsync(V1KvSnapshot snapshot, ClusterLayout layout, CancellationToken stop)
    {
        if (Deletions?.IsPending(snapshot) == true)
            return Soon;
        if (Deletions is not null && await Deletions.Snapshots.FindJobAtAsync(snapshot, stop) is { } deleting)
        {
            string message = $"Waiting for the Job {deleting.Name()} to delete an earlier snapshot of this name.";
            return await AwaitAsync(snapshot, "ForeignObject", message, stop);
        }

        V1Job job = SnapshotJob.Take(snapshot, layout);
        DateTime? begun = snapshot.Status?.StartedAt;
        snapshot = await ReportAsync(
            snapshot, SnapshotReport.Running, "Running", $"The Job {job.Name()} is taking the snapshot.", stop);
        try
        {
            await _jobs.StartAsync(job, snapshot, layout, stop);
            return Recheck;
        }
        catch (KubernetesException refused) when (
            refused.IsInvalid || refused.IsForbidden || refused.Code == HttpStatusCode.BadRequest)
        {
            string message = $"The API server rejected the snapshot's Job: {refused.Status.Message}";
            snapshot.Status.StartedAt = begun; // there is no Job
            return await AwaitAsync(snapshot, "NotAllowed", message, stop);
        }
    }

    private async Task<TimeSpan?> FollowAsync(V1KvSnapshot snapshot, V1Job job, CancellationToken stop)
    {
        if (!job.IsOwnedBy(snapshot))
        {
            string message = $"The Job {job.Name()} already exists and does not belong to this snapshot. Delete it.";
            return await AwaitAsync(snapshot, "ForeignObject", message, stop);
        }

        JobResult answer = await _jobs.ReadAsync(job, stop);
        if (answer.Revision is not null)
            return await FinishAsync(snapshot, job, answer, stop);
        string? trouble = answer.Trouble ?? (answer.HasPods ? null : SnapshotReport.TroubleOf(snapshot));
        if (SnapshotJob.FailureOf(job) is { } failed)
        {
            string reason = failed.Reason == "DeadlineExceeded" ? "DeadlineExceeded" : "JobFailed";
            string why = trouble ?? failed.Message ?? "its Job reported no reason";
            await ReportAsync(snapshot, SnapshotReport.Failed, reason, $"The snapshot failed: {why}", stop);
            return null;
        }

        if (!SnapshotJob.IsComplete(job))
        {
            string message = trouble is not null
                ? SnapshotReport.Troubled(job, trouble)
                : $"The Job {job.Name()} is taking the snapshot.";
            await ReportAsync(snapshot, SnapshotReport.Running, "Running", message, stop);
            await _jobs.RetryAsync(answer, stop);
            return Recheck;
        }

        await ReportAsync(
            snapshot, SnapshotReport.Verifying, "Verifying", "The Job has finished. Waiting for its result.", stop);
        if (!answer.HasPods)
        {
            // The result was lost with the Job's pods. A new Job will find the existing snapshot.
            await client.DeleteAsync(job, "Background", stop);
        }

        return Soon;
    }

    private async Task<TimeSpan?> FinishAsync(
        V1KvSnapshot snapshot, V1Job job, JobResult answer, CancellationToken stop)
    {
        await ReportAsync(
            snapshot,
            SnapshotReport.Done,
            "Verified",
            $"The snapshot of revision {answer.Revision} is stored and verified.",
            stop,
            status =>
            {
                status.Revision = answer.Revision;
                status.Size = answer.Size;
                status.Sha256 = answer.Sha256;
                status.Verified = answer.IsVerified;
                status.Location = SnapshotStorage.Of(snapshot).Location;
            });
        if (answer.LingeringPod is not null)
            await client.DeleteAsync(job, "Background", stop); // Its sidecar would hold the volume until the deadline.
        return null;
    }

    /// <summary>Writes the status if it changed, and publishes an event.</summary>
    private async Task<V1KvSnapshot> ReportAsync(
        V1KvSnapshot snapshot,
        string phase,
        string reason,
        string message,
        CancellationToken stop,
        Action<KvSnapshotStatus>? fill = null)
    {
        KvSnapshotStatus status = SnapshotReport.Make(snapshot, phase, reason, message, clock.GetUtcNow());
        fill?.Invoke(status);
        if (SnapshotReport.AreEqual(snapshot.Status, status))
            return snapshot;
        bool isNews = SnapshotReport.ReasonOf(snapshot) != reason;
        V1KvSnapshot changed = KubernetesJson.Clone(snapshot);
        changed.Status = status;
        V1KvSnapshot written = await client.PatchStatusAsync(snapshot, changed, stop);
        if (isNews)
        {
            bool isWarning = phase is SnapshotReport.Pending or SnapshotReport.Failed;
            events.Publish(written, isWarning, reason, message);
        }

        return written;
    }
}
