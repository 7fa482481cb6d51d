using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.Jobs;

namespace Kv.Operator.Backups.Snapshots.Deletion;

/// <summary>Deletes the file of a KvSnapshot that no longer exists. The Job has no owner and carries the KvSnapshot in
/// an annotation, so a restarted operator can report on it and retry it.</summary>
public sealed class DeletionWithoutFinalizer(
    IKubernetesClient client, ISnapshotEvents events, OperatorDefaults defaults, TimeProvider clock)
{
    /// <summary>On these Jobs: a label with the value "true", and an annotation with the KvSnapshot as JSON.</summary>
    private const string DeletedSnapshot = "kvoperator.io/deleted-snapshot";

    private const int JobTtlSeconds = 86_400;

    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan BetweenJobs = TimeSpan.FromMinutes(10);

    /// <summary>Shorter than the Job's TTL, because only the Job records that the file is to be deleted.</summary>
    private static readonly TimeSpan WhileLocked = TimeSpan.FromHours(6);

    private readonly SnapshotPrerequisites _prerequisites = new(client);
    private readonly JobRunner _jobs = new(client, clock);

    /// <returns>When to check the Job again; null if it is finished or is of another kind.</returns>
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
        JobResult answer = await _jobs.ReadAsync(job, cancellationToken);
        if (answer.IsLocked)
        {
            events.Publish(snapshot, isWarning: false, "DeletionWaiting",
                $"{SnapshotReport.Locked(snapshot, answer.LockedUntil)} {advice}");
            DateTime? soonest = job.CreationTimestamp() + BetweenJobs;
            DateTime? due = new[] { answer.LockedUntil, job.CreationTimestamp() + WhileLocked }.Min();
            if (await RepeatAsync(snapshot, job, new[] { due, soonest }.Max(), cancellationToken) is { } wait)
                return wait;
        }
        else if (answer.HasSucceeded || JobConditions.IsComplete(job))
        {
            events.Publish(snapshot, isWarning: false, "SnapshotDeleted", $"The snapshot was deleted: {location}");
        }
        else if (_jobs.FailureOf(job, answer) is { } failed)
        {
            events.Publish(snapshot, isWarning: true, "DeletionFailed",
                $"The snapshot could not be deleted: {answer.Problem ?? failed.Message}. " +
                $"The operator will retry. {advice}");
            if (await RepeatAsync(snapshot, job, job.CreationTimestamp() + BetweenJobs, cancellationToken) is { } wait)
                return wait;
        }
        else
        {
            await _jobs.RetryAsync(answer, cancellationToken);
            if (answer.Problem is { } problem)
            {
                events.Publish(snapshot, isWarning: true, "DeletionBlocked",
                    $"The snapshot file cannot be deleted. {SnapshotReport.DescribeProblem(job, problem)}. {advice}");
            }

            return Recheck;
        }

        await client.DeleteAsync(job, "Background", cancellationToken);
        return null;
    }

    /// <param name="reasonToKeep">Null if the deletion was aimed at this KvSnapshot itself.</param>
    /// <returns>False while the Job that takes the snapshot may still write the file.</returns>
    internal async Task<bool> StartAsync(
        V1KvSnapshot snapshot, string? reasonToKeep, CancellationToken cancellationToken)
    {
        V1KvCluster? cluster = await ClusterOfAsync(snapshot, cancellationToken);
        reasonToKeep ??= DeletionWithFinalizer.FindOtherDeleter(snapshot, cluster) ??
            SnapshotLineage.FindProblem(snapshot, new ClusterLayout(cluster ?? new V1KvCluster(), defaults)) ??
            await FindSuccessorAsync(snapshot, cancellationToken) ??
            await _prerequisites.FindReasonToKeepAsync(snapshot, cancellationToken);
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
            if (await client.ListAsync<V1Pod>(
                snapshot.Namespace(), $"{ToolJob.Label}={taking}", cancellationToken) is
                { Count: > 0 })
            {
                return false;
            }
        }

        await CreateJobAsync(snapshot, SnapshotNames.DeleteJobOf(snapshot), cancellationToken);
        return true;
    }

    /// <summary>Finds a Job that is still deleting an earlier file at this snapshot's location.</summary>
    internal async Task<V1Job?> FindJobAtAsync(V1KvSnapshot snapshot, CancellationToken cancellationToken)
    {
        var site = SnapshotStorage.Of(snapshot);
        bool IsSame(SnapshotStorage other) => other.Access.IsSameStore(site.Access) && other.Url == site.Url;
        IList<V1Job> jobs =
            await client.ListAsync<V1Job>(snapshot.Namespace(), $"{DeletedSnapshot}=true", cancellationToken);
        return jobs.FirstOrDefault(job => SnapshotOf(job) is { } old && IsSame(SnapshotStorage.Of(old)));
    }

    /// <returns>The time until the next Job is due; null once it exists.</returns>
    private async Task<TimeSpan?> RepeatAsync(
        V1KvSnapshot snapshot, V1Job job, DateTime? due, CancellationToken cancellationToken)
    {
        if (due - clock.GetUtcNow().UtcDateTime is { Ticks: > 0 } wait)
            return wait;

        // The names alternate, so that the next Job exists before this one is deleted.
        string first = SnapshotNames.DeleteJobOf(snapshot);
        await CreateJobAsync(snapshot, job.Name() == first ? $"{first}-2" : first, cancellationToken);
        return null;
    }

    /// <summary>A restored Job has lost its owner, or is in another namespace than it was made for. It would repeat
    /// its work on a file that may now be needed.</summary>
    private static bool IsRestored(V1Job job) => job.GetAnnotation(DeletedSnapshot) is { } json
        ? KubernetesJson.Deserialize<V1KvSnapshot>(json).Namespace() is { } origin && origin != job.Namespace()
        : job.GetLabel(ToolJob.Label) == job.Name() && job.OwnerReferences() is null or [];

    /// <summary>A forced replace deletes a KvSnapshot and creates it again with the same record.</summary>
    private async Task<string?> FindSuccessorAsync(V1KvSnapshot snapshot, CancellationToken cancellationToken) =>
        await client.GetAsync<V1KvSnapshot>(
            snapshot.Name(), snapshot.Namespace(), cancellationToken) is { } successor &&
        SnapshotRecord.Read(successor)?.Status.Owner == (snapshot.Status.Owner ?? snapshot.Uid())
            ? "the KvSnapshot was created again"
            : null;

    private async Task CreateJobAsync(V1KvSnapshot snapshot, string name, CancellationToken cancellationToken)
    {
        if (await _prerequisites.FindAtDestinationAsync(snapshot, cancellationToken) is { Reason: "ClaimMissing" })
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

    private static V1KvSnapshot? SnapshotOf(V1Job job)
    {
        if (job.GetAnnotation(DeletedSnapshot) is not { } json)
            return null;
        var snapshot = KubernetesJson.Deserialize<V1KvSnapshot>(json);
        snapshot.Metadata.NamespaceProperty = job.Namespace(); // An annotation must not reach into other namespaces.
        return snapshot;
    }
}
