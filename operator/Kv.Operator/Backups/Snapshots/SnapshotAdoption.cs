using System.Globalization;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Resources.Jobs;

namespace Kv.Operator.Backups.Snapshots;

/// <summary>Rebuilds the status of a KvSnapshot that a backup tool has restored, without taking the snapshot again. The
/// status comes from the <see cref="SnapshotRecord"/>. If the record is missing or shows an unfinished snapshot, Jobs
/// read the existing file: the first finds the file's owner, and the second verifies the file.</summary>
internal sealed class SnapshotAdoption(
    IKubernetesClient client, SnapshotStatusWriter writer, TimeProvider clock)
{
    /// <summary>The time within which a backup tool is assumed to restore all objects of a namespace.</summary>
    private static readonly TimeSpan RestoreTime = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan AtOnce = TimeSpan.FromMilliseconds(50);

    private readonly SnapshotPrerequisites _prerequisites = new(client);
    private readonly JobRunner _jobs = new(client, clock);

    /// <summary>Whether a KvSnapshot has no status and seems to come from a backup of Kubernetes objects, because it
    /// has Velero's label or is annotated with the UID of another KvCluster.</summary>
    public static bool LooksRestored(V1KvSnapshot snapshot, V1KvCluster? cluster)
    {
        if (snapshot.Status?.Phase is not null)
            return false;
        if (snapshot.GetLabel(Names.VeleroRestore) is not null)
            return true;
        return snapshot.GetAnnotation(Names.ClusterUid) is { } uid && uid != cluster?.Uid();
    }

    /// <summary>Whether a KvSnapshot may adopt the file that already exists at its location, although the KvSnapshot
    /// shows no sign of being restored. A scheduled KvSnapshot may, because its name is never reused. So may a
    /// KvSnapshot that was created together with its cluster, because both were then restored from a backup. In all
    /// other cases the user expects a new snapshot, and an old file must not be accepted in its place.</summary>
    public static bool OwnsExistingFile(V1KvSnapshot snapshot, V1KvCluster? cluster)
    {
        if (snapshot.GetLabel(SnapshotNames.ScheduleLabel) is not null)
            return true;
        if (cluster is null)
            return false;

        DateTime? createdAt = snapshot.CreationTimestamp();
        DateTime? availableSince = StoredAvailability.SinceOf(cluster);
        return createdAt < cluster.CreationTimestamp() + RestoreTime && createdAt < availableSince;
    }

    /// <summary>Writes the first status of a KvSnapshot that a backup tool has restored, from the copy of the status in
    /// its annotation if it has one.</summary>
    /// <param name="owner">The UID of the KvSnapshot that wrote the file, which is stored beside the file; null unless
    /// a Job has reported it.</param>
    /// <returns>The requeue delay.</returns>
    public async Task<TimeSpan?> BeginAsync(V1KvSnapshot snapshot, string? owner, CancellationToken cancellationToken)
    {
        // The record is the copy of the earlier status in the KvSnapshot's annotation, which backup tools keep.
        var record = SnapshotRecord.RecordToRestore(snapshot);
        KvSnapshotStatus status = record?.Status ?? new KvSnapshotStatus
        {
            Owner = owner,
            Location = snapshot.Status?.Location,
            StartedAt = RequestTimeOf(snapshot),
        };

        // Users can forge a record, even with this object's UID, so a record proves neither that the file exists nor
        // that it may be accessed. The status therefore says that it was restored, and that no Job has verified the
        // file since.
        (status.Restored, status.Reverified) = (true, null);
        (string phase, string reason, string message) = status.Phase switch
        {
            SnapshotReport.Done when status.Verified == false =>
                (SnapshotReport.Done, SnapshotReport.Unconfirmed, SnapshotReport.UnconfirmedMessage),
            SnapshotReport.Done => (SnapshotReport.Done, "Verified",
                $"The snapshot of revision {status.Revision} was stored and verified. Its status was restored."),
            SnapshotReport.Failed => (SnapshotReport.Failed, record!.Reason ?? "JobFailed", status.Message ?? ""),
            _ => (SnapshotReport.Verifying, "Verifying", "Looking for the existing file."),
        };
        await writer.ReplaceAsync(snapshot, status, phase, reason, message, cancellationToken);
        return AtOnce;
    }

    /// <summary>Starts or follows the Job that checks a restored KvSnapshot's file. The wait for the Job's
    /// prerequisites has no deadline, because a backup tool restores objects in any order.</summary>
    /// <returns>The requeue delay.</returns>
    public async Task<TimeSpan?> CheckFileAsync(
        V1KvSnapshot snapshot, ClusterLayout layout, CancellationToken cancellationToken)
    {
        V1Job? job =
            await client.GetAsync<V1Job>(SnapshotNames.CheckJobOf(snapshot), snapshot.Namespace(), cancellationToken);
        if (job is not null)
            return await FollowCheckJobAsync(snapshot, job, cancellationToken);
        if (await _prerequisites.FindForReadingAsync(snapshot, reader: null, cancellationToken) is { } problem)
        {
            await writer.ReportAsync(
                snapshot, SnapshotReport.Pending, problem.Reason, problem.Message, cancellationToken);
            return Recheck;
        }

        V1KvSnapshot renewed = await BucketCredentials.RenewAsync(client, snapshot, reader: null, cancellationToken);
        V1Job checkJob = SnapshotJob.Check(renewed, layout);
        string? refusal = await _jobs.TryStartAsync(checkJob, snapshot, layout, cancellationToken);
        if (refusal is not null)
            await writer.ReportAsync(snapshot, SnapshotReport.Pending, "NotAllowed", refusal, cancellationToken);

        return Recheck;
    }

    /// <summary>Copies the progress or the result of the Job that checks an existing snapshot file into the status of a
    /// KvSnapshot that a backup tool has restored. A Job that has ended is deleted, so that the next one can start if
    /// the file is still to be verified.</summary>
    /// <returns>The requeue delay.</returns>
    private async Task<TimeSpan?> FollowCheckJobAsync(
        V1KvSnapshot snapshot, V1Job job, CancellationToken cancellationToken)
    {
        JobResult result = await _jobs.ReadAsync(job, cancellationToken);
        V1JobCondition? failed =
            await _jobs.EndIfLateAsync(job, result, SnapshotJob.DeadlineOf(snapshot), cancellationToken);

        // Only a Job that has read the whole file reports a revision. A first Job may instead only learn the file's
        // owner, which a second Job then needs to verify the file.
        if (result.Revision is not null)
        {
            string message = $"The existing snapshot of revision {result.Revision} is verified.";
            await writer.FinishAsync(snapshot, result, message, cancellationToken);
        }
        else if (result.OtherOwner is { } owner && snapshot.Status.Owner is null)
        {
            await writer.ReportAsync(
                snapshot, SnapshotReport.Verifying, "Verifying", "Verifying the existing file.", cancellationToken,
                status => status.Owner = owner);
        }
        else if (FailureOf(snapshot, failed, result) is { } failure)
        {
            await writer.ReportAsync(
                snapshot, SnapshotReport.Failed, failure.Reason, failure.Message, cancellationToken);
        }
        else if (result.HasPods || !JobConditions.IsComplete(job))
        {
            string message = result.Problem is { } problem
                ? SnapshotReport.DescribeProblem(job, problem)
                : $"The Job {job.Name()} is reading the existing file.";
            await writer.ReportAsync(snapshot, SnapshotReport.Verifying, "Verifying", message, cancellationToken);
            await _jobs.RetryAsync(result, cancellationToken);
            return Recheck;
        }

        await client.DeleteAsync(job, "Background", cancellationToken);
        return AtOnce;
    }

    /// <summary>Returns why the Job that checks a restored KvSnapshot's existing file has failed: the file is missing
    /// or belongs to another KvSnapshot, or it could not be verified. The result is null if the Job has not
    /// failed.</summary>
    /// <param name="failed">The Job's failure condition; null if it has none.</param>
    private static Assessment? FailureOf(V1KvSnapshot snapshot, V1JobCondition? failed, JobResult result)
    {
        string location = SnapshotStorage.Of(snapshot).Location;
        if (result.Failure is JobFailure.FileMissing or JobFailure.NoOwner or JobFailure.OtherOwner)
        {
            return Assessment.Problem(
                "FileMissing",
                $"This KvSnapshot was restored, but its file is not at {location}. " +
                "To take a new snapshot, create another KvSnapshot.");
        }

        return failed is not null
            ? Assessment.Problem("JobFailed", $"The file {location} could not be verified, and is kept: " +
                (result.Problem ?? failed.Message))
            : null;
    }

    /// <summary>Returns when the operator asked for an automatic snapshot, from the KvSnapshot's annotations; null if
    /// they name no valid time.</summary>
    private static DateTime? RequestTimeOf(V1KvSnapshot snapshot) => DateTimeOffset.TryParse(
        snapshot.GetAnnotation(SnapshotNames.ScheduledAt) ?? snapshot.GetAnnotation(SnapshotNames.AskedAt),
        CultureInfo.InvariantCulture,
        out DateTimeOffset time)
        ? time.UtcDateTime
        : null;
}
