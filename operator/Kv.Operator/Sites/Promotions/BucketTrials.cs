using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Schedules;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Sites.Standbys;

namespace Kv.Operator.Sites.Promotions;

/// <summary>Runs the Jobs that try what a promoted cluster must write: its own archive, and the mark in the source's.
/// Each is repeated when its settings or credentials change, and for each promotion.</summary>
internal sealed class BucketTrials(IKubernetesClient client, TimeProvider clock)
{
    private readonly FolderJobs _jobs = new(client, clock);

    /// <returns>Why the archive would not work, or that the trial has not ended; null if it has passed.</returns>
    public async Task<string?> TryArchiveAsync(ClusterLayout layout, V1Pod standby, CancellationToken token)
    {
        if (layout.ArchiveDestination is not { } destination)
            return null;
        BackupFolder folder = ArchiverPod.FolderOf(layout);
        DestinationState state = await DestinationState.ReadAsync(client, folder, token);
        string? promotion = layout.Cluster.Status.Standby?.RestoreUid;
        var record = new TrialRecord(standby, "archive", ShortHash.Of($"{state.AccessHash} {promotion}"));
        if (record.HasPassed)
            return null;

        string[] command = ["snapshot", "check", $"--in={SnapshotStorage.ArchiveUrlOf(layout, destination)}"];
        FolderOutcome outcome = await _jobs.RunAsync(folder, folder.Job($"try-{record.Hash}", command), token);
        string place = $"The archive's destination {state.Place}";
        if (outcome.Failure is { } failure)
            return $"{place} cannot be used: {failure.Message.TrimEnd('.')}.";
        if (JobResult.Parse<MissingRights>(outcome.Output) is not { } missing)
            return $"{place} is being tried{(outcome.Delay is { } why ? $": {why.TrimEnd('.')}" : "")}.";

        // Without the right to delete, the archive only grows.
        if ((missing.Write ?? missing.Read ?? missing.List) is { } right)
            return $"{place} denies access. The credentials lack {right}.";
        await PassAsync(record, outcome, token);
        return null;
    }

    /// <returns>Why the mark would not stop the source; null if it would.</returns>
    public async Task<string?> TryNoticeAsync(ClusterLayout layout, ReportingStandby standby, CancellationToken token)
    {
        const string Cost = "After a forced promotion, the source would go on taking writes.";
        BackupFolder folder = SourceNotice.FolderOf(layout);
        DestinationState state = await DestinationState.ReadAsync(client, folder, token);

        // A forced promotion comes without notice, and a bucket's policy can change unseen. So this is tried daily.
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
            return $"The source's archive could not be marked: {failure.Message.TrimEnd('.')}. {Cost}";
        if (outcome.Output is null)
            return "A Job tries whether the source's archive can be marked."; // kubectl kv standby waits for it
        if (!SourceNotice.Stops(outcome.Output))
            return $"The Secret {StandbyPod.IdentityOf(layout)} has no key with which to sign the mark. {Cost}";
        await PassAsync(record, outcome, token);
        return null;
    }

    private async Task PassAsync(TrialRecord record, FolderOutcome outcome, CancellationToken token)
    {
        await record.NotePassAsync(client, token);
        if (outcome.Job is { } finished)
            await client.DeleteAsync(finished, "Background", token);
    }
}
