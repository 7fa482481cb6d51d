using System.Net;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.Jobs;

namespace Kv.Operator.Backups.Snapshots.Deletion;

/// <summary>Finalizes a deleted KvSnapshot: stops the Job that may still write the file, runs another Job that deletes
/// the file, and then removes the finalizer. The file is kept if the KvSnapshot may have been deleted only as a side
/// effect, for example with its namespace, its CRD or its Helm release.</summary>
internal sealed class DeletionWithFinalizer(
    IKubernetesClient client, ISnapshotEvents events, OperatorDefaults defaults, TimeProvider clock)
{
    public const string HelmRelease = "meta.helm.sh/release-name";

    /// <summary>How long to wait after a KvSnapshot's deletion before asking whether its CRD is being deleted too. The
    /// caches of all API servers need this time to show that a CRD is terminating.</summary>
    private static readonly TimeSpan CacheDelay = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(1);

    private readonly SnapshotPrerequisites _prerequisites = new(client);
    private readonly JobRunner _jobs = new(client, clock);

    /// <summary>Takes the next step in deleting or keeping a deleted KvSnapshot's file, and finally removes the
    /// finalizer.</summary>
    /// <returns>The requeue delay; null once the finalizer is removed.</returns>
    public async Task<TimeSpan?> AdvanceAsync(V1KvSnapshot snapshot, CancellationToken cancellationToken)
    {
        if (!snapshot.HasFinalizer(SnapshotNames.Finalizer))
            return null;
        if (await StopTakeJobAsync(snapshot, cancellationToken))
            return Soon;
        await SnapshotLedger.NoteDeletedAsync(client, events, defaults, snapshot, cancellationToken);
        if (!FileDeletion.FollowsObject(snapshot))
            return await RemoveFinalizerAsync(snapshot, cancellationToken);
        if (clock.GetUtcNow().UtcDateTime - snapshot.DeletionTimestamp() < CacheDelay)
            return Soon;

        try
        {
            V1KvCluster? cluster =
                await client.GetAsync<V1KvCluster>(snapshot.Spec.Cluster, snapshot.Namespace(), cancellationToken);
            var layout = new ClusterLayout(cluster ?? new V1KvCluster(), defaults);
            string? reason = SnapshotLineage.FindProblem(snapshot, layout);
            reason ??= await FindReasonToKeepAsync(snapshot, cluster, cancellationToken);
            if (reason is null)
                return await DeleteAsync(snapshot, layout, cancellationToken);
            events.Publish(snapshot, isWarning: false, "SnapshotRetained",
                $"The file {SnapshotStorage.Of(snapshot).Location} is kept because {reason}.");
            return await RemoveFinalizerAsync(snapshot, cancellationToken);
        }
        catch (KubernetesException exception)
            when (exception.IsForbidden || exception.Code == HttpStatusCode.BadRequest)
        {
            return ReportBlocked(snapshot, $"The API server rejected a request: {exception.Status.Message}.");
        }
    }

    /// <summary>Checks whether Helm or the garbage collector may have deleted the KvSnapshot. Such a deletion looks the
    /// same as a deletion by a person, so the file is kept whenever one is possible.</summary>
    /// <returns>The reason to keep the file; null if neither of the two can have deleted the KvSnapshot.</returns>
    public static string? FindOtherDeleter(V1KvSnapshot snapshot, V1KvCluster? cluster)
    {
        if (snapshot.GetAnnotation(HelmRelease) is { } release)
            return $"the KvSnapshot belongs to the Helm release {release}";
        bool hasLiveOwner = cluster is not null && cluster.DeletionTimestamp() is null && snapshot.IsOwnedBy(cluster);
        return !hasLiveOwner && snapshot.OwnerReferences() is [var owner, ..]
            ? $"the KvSnapshot may have been deleted with its owner, the {owner.Kind} {owner.Name}"
            : null;
    }

    /// <summary>Checks whether a deleted KvSnapshot's file must be kept. It is kept if the KvSnapshot may have been
    /// deleted only as a side effect of another deletion, or if the cluster does not allow a Job to contact the file's
    /// bucket.</summary>
    /// <returns>The reason, as a clause; null if the file may be deleted.</returns>
    private async Task<string?> FindReasonToKeepAsync(
        V1KvSnapshot snapshot, V1KvCluster? cluster, CancellationToken cancellationToken)
    {
        if (FindOtherDeleter(snapshot, cluster) is { } otherDeleter)
            return otherDeleter;
        if (await _prerequisites.FindReasonToKeepAsync(snapshot, cancellationToken) is { } notAllowed)
            return notAllowed;

        DeletionScope scope = await DeletionProbe.AskAsync(client, snapshot, cancellationToken);
        return scope switch
        {
            DeletionScope.Definition => "the KvSnapshot CRD is being deleted",
            DeletionScope.Namespace => "the namespace is being deleted",
            _ => null,
        };
    }

    /// <summary>Deletes the Job that takes the snapshot, so that the Job cannot write the file again.</summary>
    /// <returns>True if the Job still exists, so that the caller must wait; false once it is gone.</returns>
    private async Task<bool> StopTakeJobAsync(V1KvSnapshot snapshot, CancellationToken cancellationToken)
    {
        V1Job? job =
            await client.GetAsync<V1Job>(SnapshotNames.TakeJobOf(snapshot), snapshot.Namespace(), cancellationToken);
        if (job is null || !job.IsOwnedBy(snapshot))
            return false;
        if (job.DeletionTimestamp() is null)
        {
            // With foreground deletion, the Job disappears only after its pods, so a missing Job has no writer left.
            await client.DeleteAsync(job, "Foreground", cancellationToken);
        }

        return true;
    }

    /// <summary>Starts or follows the Job that deletes a deleted KvSnapshot's file. No Job starts while the bucket
    /// locks the file, or while the credentials are missing.</summary>
    /// <returns>The requeue delay; null once the file is gone and the finalizer is removed.</returns>
    private async Task<TimeSpan?> DeleteAsync(
        V1KvSnapshot snapshot, ClusterLayout layout, CancellationToken cancellationToken)
    {
        V1Job? job =
            await client.GetAsync<V1Job>(SnapshotNames.DeleteJobOf(snapshot), snapshot.Namespace(), cancellationToken);
        if (job is not null)
            return await FollowAsync(snapshot, job, cancellationToken);
        if (snapshot.Status.LockedUntil > clock.GetUtcNow().UtcDateTime)
            return ReportLock(snapshot, snapshot.Status.LockedUntil);

        V1KvSnapshot renewed = await BucketCredentials.RenewAsync(client, snapshot, reader: null, cancellationToken);
        Assessment? problem = await _prerequisites.FindAtDestinationAsync(renewed, cancellationToken);
        if (problem?.Reason == Reasons.ClaimMissing)
            return await RemoveFinalizerAsync(snapshot, cancellationToken); // The file was deleted with its volume.
        if (problem is not null)
            return ReportBlocked(snapshot, problem.Message);
        await _jobs.StartAsync(SnapshotJob.Delete(renewed, layout), snapshot, layout, cancellationToken);
        return Recheck;
    }

    /// <summary>Reads the state of the Job that deletes a snapshot's file, and reports it in an event. Once the Job has
    /// succeeded, the KvSnapshot's finalizer is removed.</summary>
    /// <returns>The requeue delay; null once the finalizer is removed.</returns>
    private async Task<TimeSpan?> FollowAsync(V1KvSnapshot snapshot, V1Job job, CancellationToken cancellationToken)
    {
        if (!job.IsOwnedBy(snapshot))
            return Recheck;
        JobResult result = await _jobs.ReadAsync(job, cancellationToken);
        if (result.IsLocked)
            return ReportLock(snapshot, result.LockedUntil); // A new Job tries again once this Job's TTL expires.
        if (result.HasSucceeded || JobConditions.IsComplete(job))
        {
            events.Publish(snapshot, isWarning: false, "SnapshotDeleted",
                $"The snapshot was deleted: {SnapshotStorage.Of(snapshot).Location}");
            return await RemoveFinalizerAsync(snapshot, cancellationToken);
        }

        if (_jobs.FailureOf(job, result) is not { } failed)
        {
            await _jobs.RetryAsync(result, cancellationToken);
            return result.Problem is { } problem
                ? ReportBlocked(snapshot, $"{SnapshotReport.DescribeProblem(job, problem)}.")
                : Recheck;
        }

        events.Publish(snapshot, isWarning: true, "DeletionFailed",
            $"The snapshot could not be deleted: {result.Problem ?? failed.Message}");
        return TimeSpan.FromMinutes(1); // A new Job tries again once the failed Job's TTL expires.
    }

    private TimeSpan ReportLock(V1KvSnapshot snapshot, DateTime? until)
    {
        events.Publish(snapshot, isWarning: false, "DeletionWaiting", SnapshotReport.Locked(snapshot, until));
        return TimeSpan.FromMinutes(10);
    }

    /// <summary>Publishes a warning that a snapshot's file cannot be deleted, and returns the delay before the next
    /// attempt.</summary>
    private TimeSpan ReportBlocked(V1KvSnapshot snapshot, string cause)
    {
        events.Publish(snapshot, isWarning: true, "DeletionBlocked",
            "The snapshot file cannot be deleted. " +
            $"{cause} To delete the KvSnapshot and keep the file, set spec.deletionPolicy to Retain.");
        return Recheck;
    }

    /// <summary>Removes the operator's finalizer, so that Kubernetes can finish deleting the KvSnapshot.</summary>
    /// <returns>Always null, which the callers return to say that no requeue is needed.</returns>
    private async Task<TimeSpan?> RemoveFinalizerAsync(V1KvSnapshot snapshot, CancellationToken cancellationToken)
    {
        V1KvSnapshot changed = KubernetesJson.Clone(snapshot);
        changed.Metadata.Finalizers!.Remove(SnapshotNames.Finalizer);
        try
        {
            await client.PatchAsync(snapshot, changed, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsNotFound)
        {
            // The KvSnapshot is already gone, because an earlier reconcile removed the finalizer.
        }

        return null;
    }
}
