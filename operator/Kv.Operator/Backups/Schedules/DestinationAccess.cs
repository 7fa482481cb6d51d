using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Resources;
using Kv.Operator.Resources.Jobs;

namespace Kv.Operator.Backups.Schedules;

/// <summary>Tests the permissions in a schedule's destinations whenever a destination or its Secret changes, so that a
/// problem is reported at once and not only at the first scheduled run. The test is repeated if it has failed, and
/// after each failed snapshot. Snapshots never wait for the test.</summary>
internal sealed class DestinationAccess(IKubernetesClient client, TimeProvider clock)
{
    public const string ConditionType = DestinationConditions.DestinationReady;
    public const string CopyConditionType = DestinationConditions.CopyDestinationReady;

    private readonly FolderJobs _jobs = new(client, clock);

    /// <summary>Notes in the schedule's status how far the Jobs that test the backup destinations' permissions have
    /// come. AccessChecked lists the attempts that are finished, so that their Jobs do not run again. AccessReported
    /// lists the settings that have a result, which stays in force while a test is repeated.</summary>
    public static void Record(KvScheduleStatus status, AccessTest[] tests)
    {
        string[] settled = [.. tests.Where(test => test.Step.Recheck is null).Select(test => test.Attempt)];
        string[] reported =
            [.. tests.Where(test => test.Target.Access?.Outcome != AccessOutcome.Running).Select(test => test.Hash)];
        status.AccessChecked = settled.Length > 0 ? settled : null;
        status.AccessReported = reported.Length > 0 ? reported : null;
    }

    /// <summary>Starts or follows the Jobs that test the permissions in the schedule's destinations.</summary>
    /// <param name="found">The cluster's KvSnapshots. A newly failed snapshot makes the test run again.</param>
    /// <returns>The test of spec.snapshots.destination, followed by that of spec.snapshots.copyTo if that is
    /// set.</returns>
    public async Task<AccessTest[]> CheckAsync(ClusterLayout layout, ClusterSnapshots found, CancellationToken token)
    {
        SnapshotScheduleSpec spec = layout.Spec.Snapshots!;
        AccessTest first = await CheckAsync(layout, ConditionType, spec.Destination, found.Scheduled, token);
        return spec.CopyTo is null
            ? [first]
            : [first, await CheckAsync(layout, CopyConditionType, spec.CopyTo, found.Copies, token)];
    }

    /// <summary>Starts or follows the Job that tests whether the credentials of one backup destination may write, read,
    /// list and delete snapshots. No Job runs if the status already has a final result for the present settings, and no
    /// snapshot has failed since.</summary>
    /// <param name="type">The type of the condition that reports the result.</param>
    /// <param name="snapshots">The KvSnapshots for this destination. Each new failure among them repeats the
    /// test.</param>
    /// <returns>The result that is in force, with the condition that the caller must save.</returns>
    private async Task<AccessTest> CheckAsync(
        ClusterLayout layout,
        string type,
        SnapshotDestination destination,
        V1KvSnapshot[] snapshots,
        CancellationToken token)
    {
        DestinationState target = await DestinationState.ReadAsync(client, new(layout, destination), token);

        // The settings hash covers everything on which the result depends. The attempt ID also changes with each failed
        // snapshot, because such a failure may mean that a permission was withdrawn.
        string settingsHash = ShortHash.Of(string.Join(
            '\n', type, target.AccessHash, layout.Spec.Snapshots!.Retention is null, layout.Images.ForJobs));
        V1KvSnapshot? lastFailed =
            snapshots.Where(each => each.Status?.Phase == SnapshotReport.Failed).MaxBy(SnapshotReport.TimeOf);
        string attemptId = ShortHash.Of(settingsHash + lastFailed?.Uid());
        AccessTest ToTest(AccessResult result, FolderStep step) =>
            new(target with { Access = result }, settingsHash, attemptId, step);

        // In the saved status, AccessChecked lists the attempts that need no further Job, and AccessReported lists the
        // settings hashes that have had a result.
        KvScheduleStatus? before = layout.Cluster.Status?.Snapshots;
        var stored = StoredAccess.Read(layout.Cluster, type);
        if (stored is not null && before?.AccessChecked?.Contains(attemptId) == true)
            return ToTest(stored.Result, new FolderStep(stored.Condition));

        FolderOutcome outcome = await _jobs.RunAsync(layout, destination, attemptId, ["check"], token);
        FolderStep next = ToStep(layout, type, destination, outcome);
        AccessResult fresh = StoredAccess.Of(next.Condition!).Result;

        // While the test is repeated with the same settings, its last result stays in force.
        bool isRepetition =
            fresh.Outcome == AccessOutcome.Running && before?.AccessReported?.Contains(settingsHash) == true;
        return isRepetition && stored is not null
            ? ToTest(stored.Result, next with { Condition = stored.Condition })
            : ToTest(fresh, next);
    }

    /// <summary>Turns the state of the Job that tests a backup destination's permissions into the condition to save.
    /// The destination passes if snapshots can be written and read, and also deleted if the spec has a
    /// retention.</summary>
    /// <param name="type">The type of the condition.</param>
    /// <returns>The condition, with the finished Job to delete if the result is final, or else with the delay before
    /// the next look.</returns>
    private FolderStep ToStep(
        ClusterLayout layout, string type, SnapshotDestination destination, FolderOutcome outcome)
    {
        string place = FolderJobs.PlaceOf(destination);
        FolderStep Report(string status, string reason, string text) => new(StatusWriter.Condition(
            layout.Cluster, type, new Assessment(status, reason, place + text), clock.GetUtcNow().UtcDateTime));

        if (outcome.Failure is { Reason: var reason, Message: var cause })
            return Report("False", reason, $"cannot be used: {cause}") with { Recheck = outcome.Recheck };

        if (JobResult.Parse<MissingRights>(outcome.Output) is not { } missing)
        {
            string doing = outcome.Delay is { } why ? $"waits for the Job that tests it: {why}" : "is being tested.";
            return Report("Unknown", StoredAccess.RunningReason, doing) with { Recheck = outcome.Recheck };
        }

        static string Lack(string? right, string purpose) =>
            right is null ? "" : $" The credentials lack {right}, to {purpose}.";
        string lacks = Lack(missing.Write, "take snapshots") + Lack(missing.Read, "verify and restore snapshots") +
            Lack(missing.Delete, "delete snapshots") + Lack(missing.List, "list snapshots and restore the newest");
        bool canWriteAndRead = missing is { Write: null, Read: null };
        bool blocksRetention = missing.Delete is not null && layout.Spec.Snapshots!.Retention is not null;
        bool isUsable = canWriteAndRead && !blocksRetention;
        return isUsable
            ? Report("True", "AccessTested", $"accepts snapshots.{lacks}") with { Finished = outcome.Job }
            : Report("False", "RightMissing", $"denies access.{lacks}") with { Recheck = outcome.Recheck };
    }
}

/// <summary>The state of the access test, in which a Job tries the permissions in one backup destination.</summary>
/// <param name="Target">The destination, with the result of the test.</param>
/// <param name="Hash">The hash of all settings and credentials on which the result depends.</param>
/// <param name="Attempt">A hash that changes with those settings, and also with each failed snapshot. The test runs
/// again when this hash changes.</param>
/// <param name="Step">The condition that reports the test, and when to look at the test's Job again.</param>
internal sealed record AccessTest(DestinationState Target, string Hash, string Attempt, FolderStep Step);
