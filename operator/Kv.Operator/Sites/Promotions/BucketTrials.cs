using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Schedules;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Sites.Standbys;

namespace Kv.Operator.Sites.Promotions;

/// <summary>Runs the Jobs that test in advance whether a standby, once promoted, could write to its buckets. A promoted
/// standby must write its own archive, and also the source notice in its source's archive. Each Job is repeated when
/// its settings or credentials change, and for each promotion.</summary>
internal sealed class BucketTrials(IKubernetesClient client, TimeProvider clock)
{
    private readonly FolderJobs _jobs = new(client, clock);

    /// <summary>Tests with a Job whether a standby, once promoted, could write its own archive.</summary>
    /// <param name="standby">The standby's pod, on which a passed test is recorded.</param>
    /// <returns>A message that says why the cluster could not write its own archive, or that the test is still running.
    /// Null if the test has passed, or if the cluster has no archive.</returns>
    public async Task<string?> TryArchiveAsync(ClusterLayout layout, V1Pod standby, CancellationToken token)
    {
        if (layout.ArchiveDestination is not { } destination)
            return null;
        BackupFolder folder = ArchiverPod.FolderOf(layout);
        DestinationState state = await DestinationState.ReadAsync(client, folder, token);
        string? restoreUid = layout.Cluster.Status.Standby?.RestoreUid;
        var record = new TrialRecord(standby, "archive", ShortHash.Of($"{state.AccessHash} {restoreUid}"));
        if (record.HasPassed)
            return null;

        string[] command = ["snapshot", "check", $"--in={SnapshotStorage.ArchiveUrlOf(layout, destination)}"];
        FolderOutcome outcome = await _jobs.RunAsync(folder, folder.Job($"try-{record.Hash}", command), token);
        string place = $"The archive's destination {state.Place}";
        if (outcome.Failure is { } failure)
            return $"{place} cannot be used: {failure.Message.TrimEnd('.')}.";
        if (JobResult.Parse<MissingRights>(outcome.Output) is not { } missing)
        {
            string delay = outcome.Delay is { } why ? $": {why.TrimEnd('.')}" : "";
            return $"{place} is being tried{delay}.";
        }

        // A missing right to delete does not fail the test, because the archive still works without that right. The
        // archive then only keeps growing.
        if ((missing.Write ?? missing.Read ?? missing.List) is { } right)
            return $"{place} denies access. The credentials lack {right}.";
        await RecordPassAndDeleteJobAsync(record, outcome, token);
        return null;
    }

    /// <summary>Tests with a Job whether a standby, once promoted, could write the source notice into its source's
    /// archive.</summary>
    /// <returns>A warning that says why a notice in the source's archive would not stop the source after a promotion,
    /// or that the test is still running. Null if the test has passed.</returns>
    public async Task<Assessment?> TryNoticeAsync(
        ClusterLayout layout, ReportingStandby standby, CancellationToken token)
    {
        BackupFolder folder = SourceNotice.FolderOf(layout);
        DestinationState state = await DestinationState.ReadAsync(client, folder, token);

        // The day is part of the hash, so that the test is repeated daily. A forced promotion of the standby comes
        // without warning, and a bucket's policy can change without the operator seeing it.
        string?[] inputs =
        [
            state.AccessHash, standby.Pod.Uid(), layout.Cluster.Status.Standby?.RestoreUid,
            $"{clock.GetUtcNow().DayOfYear}",
        ];
        var record = new TrialRecord(standby.Pod, "mark", ShortHash.Of(string.Join(' ', inputs)));
        if (record.HasPassed)
            return null;

        V1Job job = SourceNotice.BuildTrial(layout, $"mrk-{record.Hash}", standby.Data.ClusterId);
        FolderOutcome outcome = await _jobs.RunAsync(folder, job, token);
        if (outcome.Failure is { } failure)
            return Failed($"The source's archive could not be marked: {failure.Message.TrimEnd('.')}.");

        // The plugin of release 10.6.0 recognizes this message by its first three words.
        if (outcome.Output is null)
        {
            return Assessment.True(
                Reasons.MarkUntried,
                "A Job tries whether the source's archive can be marked, which lets a replaced source stop by " +
                "itself. A promotion need not wait for that test.");
        }

        if (!SourceNotice.Stops(outcome.Output))
        {
            return Failed(
                $"The Secret {StandbyPod.IdentityOf(layout)} has no key with which to sign the mark that tells " +
                "the source that it was replaced.");
        }

        await RecordPassAndDeleteJobAsync(record, outcome, token);
        return null;

        static Assessment Failed(string cause) => Assessment.True(
            Reasons.WithWarnings, $"{cause} After a forced promotion, the source would go on taking writes.");
    }

    /// <summary>Notes on the standby's pod that a test of a bucket has passed, so that the test does not run again, and
    /// then deletes the test's Job.</summary>
    private async Task RecordPassAndDeleteJobAsync(TrialRecord record, FolderOutcome outcome, CancellationToken token)
    {
        await record.NotePassAsync(client, token);
        if (outcome.Job is { } finished)
            await client.DeleteAsync(finished, "Background", token);
    }
}
