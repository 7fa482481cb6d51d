using System.Globalization;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.Jobs;

namespace Kv.Operator.Backups.Snapshots;

/// <summary>Gives a restored KvSnapshot its status back, without taking it again. The status comes from the
/// <see cref="SnapshotRecord"/>. If that is missing or unfinished, Jobs read the file: one learns its owner, and one
/// verifies it.</summary>
internal sealed class SnapshotAdoption(
    IKubernetesClient client, SnapshotStatusWriter writer, TimeProvider clock)
{
    /// <summary>A backup tool creates the objects of a namespace within this time.</summary>
    private static readonly TimeSpan RestoreTime = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan AtOnce = TimeSpan.FromMilliseconds(50);

    private readonly SnapshotPrerequisites _prerequisites = new(client);
    private readonly JobRunner _jobs = new(client, clock);

    /// <summary>Whether a KvSnapshot without a status was restored from a backup: it has Velero's label, or the UID of
    /// another KvCluster.</summary>
    public static bool LooksRestored(V1KvSnapshot snapshot, V1KvCluster? cluster) =>
        snapshot.Status?.Phase is null && (snapshot.GetLabel(Names.VeleroRestore) is not null ||
            (snapshot.GetAnnotation(Names.ClusterUid) is { } uid && uid != cluster?.Uid()));

    /// <summary>Whether an existing file belongs to a KvSnapshot that has no sign of being restored. That holds for a
    /// scheduled snapshot, whose name is never reused, and for an object that was created together with its cluster,
    /// and so restored with it. Otherwise the user expects a new snapshot, and an old file must not be accepted in its
    /// place.</summary>
    public static bool OwnsExistingFile(V1KvSnapshot snapshot, V1KvCluster? cluster) =>
        snapshot.GetLabel(SnapshotNames.ScheduleLabel) is not null ||
        (cluster is not null && snapshot.CreationTimestamp() < cluster.CreationTimestamp() + RestoreTime &&
            snapshot.CreationTimestamp() < cluster.Status?.Conditions?
                .FirstOrDefault(each => each is { Type: "Available", Status: "True" })?.LastTransitionTime);

    /// <param name="owner">The owner of the file, if a Job has already reported it.</param>
    public async Task<TimeSpan?> BeginAsync(V1KvSnapshot snapshot, string? owner, CancellationToken cancellationToken)
    {
        var record = SnapshotRecord.RecordToRestore(snapshot);
        KvSnapshotStatus status = record?.Status ?? new KvSnapshotStatus
        {
            Owner = owner,
            Location = snapshot.Status?.Location,
            StartedAt = RequestTimeOf(snapshot),
        };

        // Users can forge a record, even with this object's UID. The status is therefore marked as restored and not
        // verified again: a record proves neither that the file exists nor that it may be accessed.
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

    /// <summary>Runs a Job that checks the existing file. It waits for the Job's prerequisites without a deadline,
    /// because a backup tool restores objects in any order.</summary>
    public async Task<TimeSpan?> CheckFileAsync(
        V1KvSnapshot snapshot, ClusterLayout layout, CancellationToken cancellationToken)
    {
        V1Job? job =
            await client.GetAsync<V1Job>(SnapshotNames.CheckJobOf(snapshot), snapshot.Namespace(), cancellationToken);
        if (job is not null)
            return await FollowAsync(snapshot, job, cancellationToken);
        if (await _prerequisites.FindForReadingAsync(snapshot, reader: null, cancellationToken) is { } problem)
        {
            await writer.ReportAsync(
                snapshot, SnapshotReport.Pending, problem.Reason, problem.Message, cancellationToken);
            return Recheck;
        }

        V1KvSnapshot renewed = await BucketCredentials.RenewAsync(client, snapshot, reader: null, cancellationToken);
        if (await _jobs.TryStartAsync(
            SnapshotJob.Check(renewed, layout), snapshot, layout, cancellationToken) is { } refusal)
        {
            await writer.ReportAsync(snapshot, SnapshotReport.Pending, "NotAllowed", refusal, cancellationToken);
        }

        return Recheck;
    }

    private async Task<TimeSpan?> FollowAsync(V1KvSnapshot snapshot, V1Job job, CancellationToken cancellationToken)
    {
        JobResult answer = await _jobs.ReadAsync(job, cancellationToken);
        V1JobCondition? failed =
            await _jobs.EndIfLateAsync(job, answer, SnapshotJob.DeadlineOf(snapshot), cancellationToken);
        if (answer.Revision is not null)
        {
            string message = $"The existing snapshot of revision {answer.Revision} is verified.";
            await writer.FinishAsync(snapshot, answer, message, cancellationToken);
        }
        else if (answer.OtherOwner is { } owner && snapshot.Status.Owner is null)
        {
            await writer.ReportAsync(
                snapshot, SnapshotReport.Verifying, "Verifying", "Verifying the existing file.", cancellationToken,
                status => status.Owner = owner);
        }
        else if (FailureOf(snapshot, failed, answer) is { } failure)
        {
            await writer.ReportAsync(
                snapshot, SnapshotReport.Failed, failure.Reason, failure.Message, cancellationToken);
        }
        else if (answer.HasPods || !JobConditions.IsComplete(job))
        {
            string message = answer.Problem is { } problem
                ? SnapshotReport.DescribeProblem(job, problem)
                : $"The Job {job.Name()} is reading the existing file.";
            await writer.ReportAsync(snapshot, SnapshotReport.Verifying, "Verifying", message, cancellationToken);
            await _jobs.RetryAsync(answer, cancellationToken);
            return Recheck;
        }

        await client.DeleteAsync(job, "Background", cancellationToken);
        return AtOnce;
    }

    private static Assessment? FailureOf(V1KvSnapshot snapshot, V1JobCondition? failed, JobResult answer)
    {
        string location = SnapshotStorage.Of(snapshot).Location;
        if (answer.Failure is JobFailure.FileMissing or JobFailure.NoOwner or JobFailure.OtherOwner)
        {
            return Assessment.Problem(
                "FileMissing",
                $"This KvSnapshot was restored, but its file is not at {location}. " +
                "To take a new snapshot, create another KvSnapshot.");
        }

        return failed is not null
            ? Assessment.Problem("JobFailed", $"The file {location} could not be verified, and is kept: " +
                (answer.Problem ?? failed.Message))
            : null;
    }

    private static DateTime? RequestTimeOf(V1KvSnapshot snapshot) => DateTimeOffset.TryParse(
        snapshot.GetAnnotation(SnapshotNames.ScheduledAt) ?? snapshot.GetAnnotation(SnapshotNames.AskedAt),
        CultureInfo.InvariantCulture,
        out DateTimeOffset time)
        ? time.UtcDateTime
        : null;
}
