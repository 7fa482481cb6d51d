using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Schedules;
using Kv.Operator.Backups.Snapshots.Deletion;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.Jobs;

namespace Kv.Operator.Backups.Snapshots;

/// <summary>Reconciles a KvSnapshot: waits for its prerequisites, records the start, runs a Job, and records the Job's
/// result. All names are deterministic, so a restarted operator finds the earlier work.
/// <code>
/// Pending ──► Running ──► Verifying ──► Done
///                └──► Failed
///
/// Pending: a prerequisite is missing.  Verifying: the Job has ended, and the operator waits for its result.
/// </code>
/// <see cref="SnapshotAdoption"/> handles a KvSnapshot that a backup tool has restored.</summary>
public sealed class SnapshotReconciler(
    IKubernetesClient client, ISnapshotEvents events, OperatorDefaults defaults, TimeProvider clock)
{
    /// <summary>The polling interval for missing prerequisites and pending pods.</summary>
    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AtOnce = TimeSpan.FromMilliseconds(50);

    private readonly SnapshotPrerequisites _prerequisites = new(client);
    private readonly DeletionWithFinalizer _deletion = new(client, events, defaults, clock);
    private readonly AutomaticRuns _runs = new(client, events);
    private readonly SnapshotFolders _folders = new(client);
    private readonly JobRunner _jobs = new(client, clock);
    private readonly SnapshotStatusWriter _writer = new(client, events, clock);

    /// <summary>Cleans up after deleted KvSnapshots without a finalizer, in namespaces where the operator's permissions
    /// allow that. If this property is null, a finalizer is always used for the cleanup.</summary>
    public IDeletionWatch? Deletions { get; init; }

    private SnapshotAdoption Adoption => field ??= new SnapshotAdoption(client, _writer, clock);

    /// <summary>Whether a KvSnapshot needs no further work: it is Done or Failed, and both its status and the copy of
    /// the status in its annotation are up to date.</summary>
    public static bool IsSettled(V1KvSnapshot snapshot) =>
        SnapshotReport.IsOver(snapshot) && snapshot.Status.ObservedGeneration == snapshot.Generation() &&
        !SnapshotRecord.AwaitsAdoption(snapshot) && SnapshotRecord.UpdateOf(snapshot) is null;

    public async Task<bool> NeedsFinalizerAsync(V1KvSnapshot snapshot, CancellationToken cancellationToken) =>
        snapshot.Spec.DeletionPolicy == SnapshotDeletion.Delete &&
        (Deletions is null || await Deletions.NeedsFinalizersAsync(snapshot.Namespace() ?? "", cancellationToken));

    /// <summary>Takes the next step for one KvSnapshot: starts or follows the Job that takes the snapshot, or reports
    /// why that Job cannot start. The method also handles the deletion of the KvSnapshot, and rebuilds a status that
    /// was lost when a backup tool restored the object.</summary>
    /// <returns>The requeue delay; null for no requeue.</returns>
    /// <exception cref="KubernetesException">The API server rejected a request; retry later.</exception>
    public async Task<TimeSpan?> ReconcileAsync(string @namespace, string name, CancellationToken cancellationToken)
    {
        V1KvSnapshot? snapshot = await client.GetAsync<V1KvSnapshot>(name, @namespace, cancellationToken);
        if (snapshot is null)
            return null;
        if (snapshot.DeletionTimestamp() is not null)
            return await _deletion.AdvanceAsync(snapshot, cancellationToken);
        bool hasChangedFinalizer = await UpdateFinalizerAsync(snapshot, cancellationToken);
        if (hasChangedFinalizer)
            return AtOnce;
        if (IsSettled(snapshot))
            return null;

        V1KvCluster? cluster = await client.GetAsync<V1KvCluster>(snapshot.Spec.Cluster, @namespace, cancellationToken);
        var layout = new ClusterLayout(cluster ?? new V1KvCluster(), defaults);

        // Adoption means that the KvSnapshot takes over an existing file instead of taking a new snapshot.
        if (SnapshotRecord.AwaitsAdoption(snapshot) || SnapshotAdoption.LooksRestored(snapshot, cluster))
            return await Adoption.BeginAsync(snapshot, owner: null, cancellationToken);
        if (SnapshotReport.IsOver(snapshot))
        {
            await RefreshAsync(snapshot, layout, cancellationToken);
            return null;
        }

        if (snapshot.Status?.Restored == true)
            return await Adoption.CheckFileAsync(snapshot, layout, cancellationToken);
        if (cluster is not null)
        {
            bool wasRejected = await _runs.RejectUnaskedAsync(snapshot, cluster, cancellationToken);
            if (wasRejected)
                return AtOnce;
        }

        V1Job? job = await client.GetAsync<V1Job>(SnapshotNames.TakeJobOf(snapshot), @namespace, cancellationToken);
        if (job is not null)
            return await FollowAsync(snapshot, cluster, job, cancellationToken);

        if (await _prerequisites.FindAsync(snapshot, cluster, layout, cancellationToken) is not { } problem)
            return await StartJobAsync(snapshot, layout, cancellationToken);
        return await ReportPendingAsync(snapshot, problem.Reason, problem.Message, cancellationToken);
    }

    /// <summary>Reports why a snapshot cannot start yet. Once the snapshot has waited past its deadline, this method
    /// fails it instead, because a pending snapshot blocks later snapshots.</summary>
    /// <returns>The requeue delay; null if the snapshot has failed.</returns>
    private async Task<TimeSpan?> ReportPendingAsync(
        V1KvSnapshot snapshot, string reason, string message, CancellationToken cancellationToken)
    {
        DateTime now = clock.GetUtcNow().UtcDateTime;
        if (now - (SnapshotReport.SinceOf(snapshot) ?? now) < SnapshotJob.DeadlineOf(snapshot))
        {
            await _writer.ReportAsync(snapshot, SnapshotReport.Pending, reason, message, cancellationToken);
            return Recheck;
        }

        await _writer.ReportAsync(
            snapshot,
            SnapshotReport.Failed,
            "DeadlineExceeded",
            $"The snapshot did not start in time. {message}",
            cancellationToken);
        return null;
    }

    /// <summary>Adds or removes the KvSnapshot's finalizer, which is needed only if the file is to be deleted with the
    /// KvSnapshot.</summary>
    /// <returns>True if the KvSnapshot was changed; false if it was already correct.</returns>
    private async Task<bool> UpdateFinalizerAsync(V1KvSnapshot snapshot, CancellationToken cancellationToken)
    {
        bool isWanted = await NeedsFinalizerAsync(snapshot, cancellationToken);
        if (snapshot.HasFinalizer(SnapshotNames.Finalizer) == isWanted)
            return false;
        V1KvSnapshot changed = KubernetesJson.Clone(snapshot);
        changed.Metadata.Finalizers ??= [];
        if (isWanted)
            changed.Metadata.Finalizers.Add(SnapshotNames.Finalizer);
        else
            changed.Metadata.Finalizers.Remove(SnapshotNames.Finalizer);
        await client.PatchAsync(snapshot, changed, cancellationToken);
        return true;
    }

    /// <summary>Starts the Job that takes a snapshot, or that copies another snapshot's file, for a KvSnapshot whose
    /// prerequisites are met. The file's location is chosen and saved in the status first.</summary>
    /// <returns>The requeue delay; null if the snapshot has waited past its deadline, and has failed.</returns>
    private async Task<TimeSpan?> StartJobAsync(
        V1KvSnapshot snapshot, ClusterLayout layout, CancellationToken cancellationToken)
    {
        // An earlier KvSnapshot of the same name may still be cleaned up, which would delete the new file.
        if (Deletions?.IsPending(snapshot) == true)
            return Soon;
        V1Job? deleteJob =
            Deletions is null ? null : await Deletions.Snapshots.FindJobAtAsync(snapshot, cancellationToken);
        if (deleteJob is not null)
        {
            string message = $"Waiting for the Job {deleteJob.Name()} to delete an earlier snapshot of this name.";
            return await ReportPendingAsync(snapshot, "ForeignObject", message, cancellationToken);
        }

        // A scheduled snapshot waits for the search for another cluster's snapshots in its folder, because the result
        // decides whether it goes to a subfolder.
        if (snapshot.GetLabel(SnapshotNames.ScheduleLabel) is not null && ForeignBackups.IsUndecided(layout))
            return Soon;

        V1KvSnapshot? original = await FindOriginalAsync(snapshot, cancellationToken);
        if (snapshot.Spec.CopyOf is not null && original is null)
            return Soon;
        string? location = original is null
            ? await _folders.FindSeparateLocationAsync(snapshot, layout, cancellationToken)
            : ScheduledCopies.LocationOf(snapshot, original);
        if (original is not null)
            original = await BucketCredentials.RenewAsync(client, original, reader: null, cancellationToken);
        DestinationState destination = await DestinationState.ReadAsync(
            client,
            new(layout, snapshot.Spec.Destination) { ServiceAccountName = snapshot.Spec.ServiceAccountName },
            cancellationToken);

        // Record the start before creating the Job, so that the status shows every file that a Job may have written.
        DateTime? earlierStart = snapshot.Status?.StartedAt;
        string running = $"The Job {SnapshotNames.TakeJobOf(snapshot)} is taking the snapshot.";
        snapshot = await _writer.ReportAsync(
            snapshot, SnapshotReport.Running, "Running", running, cancellationToken, status =>
            {
                status.ClusterId = original is null ? layout.Cluster.Status.ClusterId : original.Status.ClusterId;
                status.Location ??= location;
                status.AccessHash = destination.AccessHash;
                status.Recipients = original?.Spec.Destination.Encryption?.Recipients ?? original?.Status.Recipients;
            });
        V1Job job = original is null
            ? SnapshotJob.Take(snapshot, layout)
            : SnapshotJob.Copy(snapshot, original, layout);
        if (await _jobs.TryStartAsync(job, snapshot, layout, cancellationToken) is not { } refusal)
            return Recheck;

        // The API server rejected the Job, so the snapshot has not started after all.
        snapshot.Status.StartedAt = earlierStart;
        return await ReportPendingAsync(snapshot, "NotAllowed", refusal, cancellationToken);
    }

    /// <summary>Reads the KvSnapshot that <c>spec.copyOf</c> names.</summary>
    /// <returns>Null if the snapshot is not a copy, or if its original does not exist.</returns>
    private async Task<V1KvSnapshot?> FindOriginalAsync(V1KvSnapshot snapshot, CancellationToken cancellationToken) =>
        snapshot.Spec.CopyOf is { } name
            ? await client.GetAsync<V1KvSnapshot>(name, snapshot.Namespace(), cancellationToken)
            : null;

    /// <summary>Copies the progress or the result of a snapshot's Job into the KvSnapshot's status.</summary>
    /// <returns>The requeue delay; null for no requeue.</returns>
    private async Task<TimeSpan?> FollowAsync(
        V1KvSnapshot snapshot, V1KvCluster? cluster, V1Job job, CancellationToken cancellationToken)
    {
        if (!job.IsOwnedBy(snapshot))
        {
            string message = $"The Job {job.Name()} already exists and does not belong to this snapshot. Delete it.";
            return await ReportPendingAsync(snapshot, "ForeignObject", message, cancellationToken);
        }

        JobResult result = await _jobs.ReadAsync(job, cancellationToken);

        // Only a Job that has stored the whole snapshot reports a revision.
        if (result.Revision is not null)
        {
            await FinishAsync(snapshot, result, cancellationToken);

            // A sidecar keeps the pod running, and a running pod would keep the destination's volume attached.
            if (result.LingeringPod is not null)
                await client.DeleteAsync(job, "Background", cancellationToken);
            return null;
        }

        if (cluster is not null)
        {
            var layout = new ClusterLayout(cluster, defaults);
            bool wasDropped = await _jobs.DropIfStuckAsync(job, result, layout, cancellationToken);
            if (wasDropped)
                return Soon;
        }

        // The Job has found a file at the snapshot's location that another KvSnapshot has written.
        if (result.OtherOwner is { } owner)
            return await ResolveCollisionAsync(snapshot, cluster, job, owner, cancellationToken);

        // The last problem stays in the status while the Job has no pod, and so nothing newer to report.
        (string? problem, bool lacksImage) = result is { Problem: null, HasPods: false }
            ? (snapshot.Status?.JobProblem, snapshot.Status?.JobLacksImage == true)
            : (result.Problem, result.LacksImage);
        if (await _jobs.EndIfLateAsync(job, result, SnapshotJob.DeadlineOf(snapshot), cancellationToken) is { } failed)
        {
            string reason = failed.Reason == "DeadlineExceeded" ? "DeadlineExceeded" : "JobFailed";
            string why = problem ?? failed.Message ?? "its Job reported no reason";
            await _writer.ReportAsync(
                snapshot, SnapshotReport.Failed, reason, $"The snapshot failed: {why}", cancellationToken);
            return null;
        }

        if (!JobConditions.IsComplete(job))
        {
            string message = problem is not null
                ? SnapshotReport.DescribeProblem(job, problem)
                : $"The Job {job.Name()} is taking the snapshot.";
            await _writer.ReportAsync(
                snapshot, SnapshotReport.Running, "Running", message, cancellationToken,
                status => (status.JobProblem, status.JobLacksImage) = (problem, lacksImage ? true : null));
            await _jobs.RetryAsync(result, cancellationToken);
            return Recheck;
        }

        await _writer.ReportAsync(
            snapshot, SnapshotReport.Verifying, "Verifying", "The Job has finished. Waiting for its result.",
            cancellationToken);
        if (!result.HasPods)
        {
            // The result was lost with the Job's pods. A new Job will find the existing snapshot.
            await client.DeleteAsync(job, "Background", cancellationToken);
        }

        return Soon;
    }

    /// <summary>Records the result of a snapshot's Job that has succeeded. A KvSnapshot with spec.copyOf fails here if
    /// its SHA-256 differs from the one in the original KvSnapshot's status. The Job cannot detect that, because it
    /// compares the copy only with the checksum in a small file beside the original, which can be replaced together
    /// with the original.</summary>
    private async Task FinishAsync(V1KvSnapshot snapshot, JobResult result, CancellationToken cancellationToken)
    {
        V1KvSnapshot? original = await FindOriginalAsync(snapshot, cancellationToken);
        if (original?.Status?.Sha256 is { Length: > 0 } expected && result.Sha256 != expected)
        {
            string message = $"The snapshot failed: the file of {original.Name()} was replaced. It has the SHA-256 " +
                $"{result.Sha256} instead of {expected}. Delete this copy's file, and take a new snapshot.";
            await _writer.ReportAsync(snapshot, SnapshotReport.Failed, "JobFailed", message, cancellationToken);
            return;
        }

        string done = $"The snapshot of revision {result.Revision} is stored and verified.";
        await _writer.FinishAsync(snapshot, result, done, cancellationToken);
    }

    /// <summary>Handles a Job that has found another KvSnapshot's file at the snapshot's location. Retrying the Job
    /// would not help, so this KvSnapshot either takes the file over or fails.</summary>
    /// <param name="owner">The UID of the KvSnapshot that wrote the existing file.</param>
    private async Task<TimeSpan?> ResolveCollisionAsync(
        V1KvSnapshot snapshot, V1KvCluster? cluster, V1Job job, string owner, CancellationToken cancellationToken)
    {
        if (SnapshotAdoption.OwnsExistingFile(snapshot, cluster))
        {
            await Adoption.BeginAsync(snapshot, owner, cancellationToken);
        }
        else
        {
            string message = $"The snapshot failed: the file {SnapshotStorage.Of(snapshot).Location} already exists, " +
                "and is kept. To take a new snapshot, use another name. To use the existing file, annotate this " +
                $"KvSnapshot with {SnapshotNames.UseExistingFile}=true.";
            await _writer.ReportAsync(snapshot, SnapshotReport.Failed, "JobFailed", message, cancellationToken);
        }

        await client.DeleteAsync(job, "Background", cancellationToken);
        return AtOnce;
    }

    /// <summary>Rewrites the status of a finished KvSnapshot, so that it covers a changed spec and has the fields that
    /// an earlier release of the operator did not write.</summary>
    private async Task RefreshAsync(V1KvSnapshot snapshot, ClusterLayout layout, CancellationToken cancellationToken)
    {
        KvSnapshotStatus status = SnapshotReport.Make(
            snapshot,
            snapshot.Status.Phase!,
            SnapshotReport.ReasonOf(snapshot) ?? "Verified",
            snapshot.Status.Message ?? "",
            clock.GetUtcNow());
        if (SnapshotLineage.IsOf(snapshot, layout))
            status.ClusterId ??= layout.Cluster.Status?.ClusterId;
        await _writer.WriteAsync(snapshot, status, cancellationToken);
    }
}
