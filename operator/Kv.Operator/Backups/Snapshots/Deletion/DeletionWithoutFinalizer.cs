using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.Jobs;

namespace Kv.Operator.Backups.Snapshots.Deletion;

/// <summary>Runs a Job that deletes the file of a KvSnapshot that no longer exists. The Job has no owner and carries
/// the KvSnapshot in an annotation, so that a restarted operator can report on the Job and retry it.</summary>
public sealed class DeletionWithoutFinalizer(
    IKubernetesClient client, ISnapshotEvents events, OperatorDefaults defaults, TimeProvider clock)
{
    /// <summary>The key of both a label and an annotation on each Job that deletes the file of a KvSnapshot that no
    /// longer exists. The label has the value "true", and the annotation holds the deleted KvSnapshot as
    /// JSON.</summary>
    private const string DeletedSnapshot = "kvoperator.io/deleted-snapshot";

    private const int JobTtlSeconds = 86_400;

    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan BetweenJobs = TimeSpan.FromMinutes(10);

    /// <summary>The longest wait before a new Job tries again to delete a file that the bucket locks. The wait is
    /// shorter than a Job's TTL, because only the Job records that the file is to be deleted.</summary>
    private static readonly TimeSpan WhileLocked = TimeSpan.FromHours(6);

    private readonly SnapshotPrerequisites _prerequisites = new(client);
    private readonly JobRunner _jobs = new(client, clock);

    /// <summary>Reports the state of a Job that deletes a snapshot's file, and replaces the Job if it could not delete
    /// the file. Also deletes any Job of the operator that a backup tool has restored.</summary>
    /// <returns>When to check the Job again; null if the Job is finished or does not delete a snapshot's
    /// file.</returns>
    public async Task<TimeSpan?> FollowAsync(V1Job job, CancellationToken cancellationToken)
    {
        if (job.DeletionTimestamp() is not null)
            return null;
        if (IsRestored(job))
        {
            await client.DeleteAsync(job, "Background", cancellationToken);
            return null;
        }

        if (SnapshotOf(job) is not { } snapshot)
            return null;
        string location = SnapshotStorage.Of(snapshot).Location;
        string advice = $"To keep the file {location}, delete the Job {job.Name()}.";
        JobResult result = await _jobs.ReadAsync(job, cancellationToken);
        if (result.IsLocked)
        {
            events.Publish(snapshot, isWarning: false, "DeletionWaiting",
                $"{SnapshotReport.Locked(snapshot, result.LockedUntil)} {advice}");
            DateTime? earliestRetry = job.CreationTimestamp() + BetweenJobs;
            DateTime? latestRetry = job.CreationTimestamp() + WhileLocked;
            DateTime? lockEndOrLatest = new[] { result.LockedUntil, latestRetry }.Min();
            DateTime? retryAt = new[] { lockEndOrLatest, earliestRetry }.Max();
            if (await RepeatAsync(snapshot, job, retryAt, cancellationToken) is { } wait)
                return wait;
        }
        else if (result.HasSucceeded || JobConditions.IsComplete(job))
        {
            events.Publish(snapshot, isWarning: false, "SnapshotDeleted", $"The snapshot was deleted: {location}");
        }
        else if (_jobs.FailureOf(job, result) is { } failed)
        {
            events.Publish(snapshot, isWarning: true, "DeletionFailed",
                $"The snapshot could not be deleted: {result.Problem ?? failed.Message}. " +
                $"The operator will retry. {advice}");
            if (await RepeatAsync(snapshot, job, job.CreationTimestamp() + BetweenJobs, cancellationToken) is { } wait)
                return wait;
        }
        else
        {
            await _jobs.RetryAsync(result, cancellationToken);
            if (result.Problem is { } problem)
            {
                events.Publish(snapshot, isWarning: true, "DeletionBlocked",
                    $"The snapshot file cannot be deleted. {SnapshotReport.DescribeProblem(job, problem)}. {advice}");
            }

            return Recheck;
        }

        await client.DeleteAsync(job, "Background", cancellationToken);
        return null;
    }

    /// <summary>Starts the Job that deletes a deleted KvSnapshot's file, unless there is a reason to keep the
    /// file.</summary>
    /// <param name="reasonToKeep">The caller's reason to keep the file; null if the KvSnapshot was not deleted as a
    /// side effect of another deletion.</param>
    /// <returns>False if the caller must try again, because the Job that takes the snapshot may still write the
    /// file.</returns>
    internal async Task<bool> StartAsync(
        V1KvSnapshot snapshot, string? reasonToKeep, CancellationToken cancellationToken)
    {
        V1KvCluster? cluster = await ClusterOfAsync(snapshot, cancellationToken);
        reasonToKeep ??= DeletionWithFinalizer.FindOtherDeleter(snapshot, cluster);
        reasonToKeep ??=
            SnapshotLineage.FindProblem(snapshot, new ClusterLayout(cluster ?? new V1KvCluster(), defaults));
        reasonToKeep ??= await FindSuccessorAsync(snapshot, cancellationToken);
        reasonToKeep ??= await _prerequisites.FindReasonToKeepAsync(snapshot, cancellationToken);
        if (reasonToKeep is not null)
        {
            events.Publish(snapshot, isWarning: false, "SnapshotRetained",
                $"The file {SnapshotStorage.Of(snapshot).Location} is kept because {reasonToKeep}.");
            return true;
        }

        if (!SnapshotReport.IsOver(snapshot))
        {
            string taking = SnapshotNames.TakeJobOf(snapshot);
            var withPods = new V1DeleteOptions { PropagationPolicy = "Background" };
            await client.DeleteAsync<V1Job>(taking, snapshot.Namespace(), withPods, cancellationToken);
            IList<V1Pod> remainingPods =
                await client.ListAsync<V1Pod>(snapshot.Namespace(), $"{ToolJob.Label}={taking}", cancellationToken);
            if (remainingPods.Count > 0)
                return false;
        }

        await CreateJobAsync(snapshot, SnapshotNames.DeleteJobOf(snapshot), cancellationToken);
        return true;
    }

    /// <summary>Finds a Job that is still deleting an earlier KvSnapshot's file at this snapshot's location. The new
    /// snapshot must wait for that Job. Returns null if there is none.</summary>
    internal async Task<V1Job?> FindJobAtAsync(V1KvSnapshot snapshot, CancellationToken cancellationToken)
    {
        var storage = SnapshotStorage.Of(snapshot);
        bool IsSame(SnapshotStorage other) => other.Access.IsSameStore(storage.Access) && other.Url == storage.Url;
        IList<V1Job> jobs =
            await client.ListAsync<V1Job>(snapshot.Namespace(), $"{DeletedSnapshot}=true", cancellationToken);
        return jobs.FirstOrDefault(job => SnapshotOf(job) is { } old && IsSame(SnapshotStorage.Of(old)));
    }

    /// <summary>Creates a Job that tries again to delete a deleted KvSnapshot's file, unless that Job is not due
    /// yet.</summary>
    /// <param name="job">The previous Job, which could not delete the file.</param>
    /// <returns>The time until the next Job is due; null if the caller may now delete the previous Job.</returns>
    private async Task<TimeSpan?> RepeatAsync(
        V1KvSnapshot snapshot, V1Job job, DateTime? due, CancellationToken cancellationToken)
    {
        if (due - clock.GetUtcNow().UtcDateTime is { Ticks: > 0 } wait)
            return wait;

        // Successive Jobs alternate between two names, so that the next Job can be created before the previous Job is
        // deleted.
        string first = SnapshotNames.DeleteJobOf(snapshot);
        await CreateJobAsync(snapshot, job.Name() == first ? $"{first}-2" : first, cancellationToken);
        return null;
    }

    /// <summary>Whether a backup tool has restored this Job of the operator. Such a Job has lost its owner, or is in a
    /// namespace other than the one that it was made for. It must not run, because it would repeat its work on a file
    /// that may now be needed.</summary>
    private static bool IsRestored(V1Job job)
    {
        if (job.GetAnnotation(DeletedSnapshot) is { } json)
        {
            string? origin = Parse(json)?.Namespace();
            return origin is not null && origin != job.Namespace();
        }

        bool isJobOfOperator = job.GetLabel(ToolJob.Label) == job.Name();
        return isJobOfOperator && job.OwnerReferences() is null or [];
    }

    /// <summary>Checks whether a new KvSnapshot of the same name uses the deleted KvSnapshot's file. A forced replace
    /// causes that, because it deletes the object and creates it again with the same annotations.</summary>
    /// <returns>The reason to keep the file; null if there is no such KvSnapshot.</returns>
    private async Task<string?> FindSuccessorAsync(V1KvSnapshot snapshot, CancellationToken cancellationToken)
    {
        V1KvSnapshot? successor =
            await client.GetAsync<V1KvSnapshot>(snapshot.Name(), snapshot.Namespace(), cancellationToken);
        if (successor is null)
            return null;
        bool usesSameFile = SnapshotRecord.Read(successor)?.Status.Owner == (snapshot.Status.Owner ?? snapshot.Uid());
        return usesSameFile ? "the KvSnapshot was created again" : null;
    }

    /// <summary>Starts the Job that deletes the file of a KvSnapshot that no longer exists, unless the file's claim is
    /// gone too. The Job has no owner, so that it is not garbage-collected. It carries the KvSnapshot in an annotation,
    /// so that a restarted operator can still report on the Job and retry it.</summary>
    private async Task CreateJobAsync(V1KvSnapshot snapshot, string name, CancellationToken cancellationToken)
    {
        var destinationProblem = await _prerequisites.FindAtDestinationAsync(snapshot, cancellationToken);
        if (destinationProblem is { Reason: Reasons.ClaimMissing })
            return; // The file was deleted with its volume.

        var layout =
            new ClusterLayout(await ClusterOfAsync(snapshot, cancellationToken) ?? new V1KvCluster(), defaults);
        V1KvSnapshot renewed = await BucketCredentials.RenewAsync(client, snapshot, reader: null, cancellationToken);
        V1Job job = SnapshotJob.Delete(renewed, layout);
        job.Metadata.Name = name;
        job.Metadata.OwnerReferences = null;
        job.SetLabel(ToolJob.Label, name);
        job.SetLabel(DeletedSnapshot, "true");
        job.SetAnnotation(DeletedSnapshot, KubernetesJson.Serialize(new V1KvSnapshot
        {
            Metadata = new() { Name = snapshot.Name(), NamespaceProperty = snapshot.Namespace(), Uid = snapshot.Uid() },
            Spec = snapshot.Spec,
            Status = new KvSnapshotStatus { Location = snapshot.Status?.Location, Owner = snapshot.Status?.Owner },
        }));
        job.Spec.Template.Metadata!.Labels![ToolJob.Label] = name;
        job.Spec.TtlSecondsAfterFinished = JobTtlSeconds;
        await _jobs.StartAsync(job, snapshot, layout, cancellationToken);
    }

    private Task<V1KvCluster?> ClusterOfAsync(V1KvSnapshot snapshot, CancellationToken cancellationToken) =>
        client.GetAsync<V1KvCluster>(snapshot.Spec.Cluster, snapshot.Namespace(), cancellationToken);

    /// <summary>Returns the deleted KvSnapshot whose file a Job deletes, from the Job's annotation; null for any other
    /// kind of Job, and for a Job whose annotation is damaged.</summary>
    private static V1KvSnapshot? SnapshotOf(V1Job job)
    {
        if (job.GetAnnotation(DeletedSnapshot) is not { } json || Parse(json) is not { } snapshot)
            return null;

        // The Job's namespace replaces the stored one, so that a forged annotation cannot reach into other namespaces.
        snapshot.Metadata.NamespaceProperty = job.Namespace();
        return snapshot;
    }

    /// <summary>Reads the KvSnapshot from a Job's annotation. Returns null if the text is no complete KvSnapshot. Every
    /// new snapshot looks at these Jobs first, so an exception would stop all snapshots of the namespace.</summary>
    private static V1KvSnapshot? Parse(string json)
    {
        try
        {
            var snapshot = JsonSerializer.Deserialize<V1KvSnapshot>(json, KubernetesJson.Options);
            return snapshot is { Metadata.Name: not null, Spec.Destination: not null } ? snapshot : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
