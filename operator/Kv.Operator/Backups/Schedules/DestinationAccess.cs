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

/// <summary>Tests the permissions in a schedule's destinations when they or their Secrets change, so that a mistake is
/// reported at once and not at the first scheduled run. The test is repeated if it or a snapshot fails. Snapshots never
/// wait for it.</summary>
internal sealed class DestinationAccess(IKubernetesClient client, TimeProvider clock)
{
    public const string ConditionType = DestinationConditions.DestinationReady;
    public const string CopyConditionType = DestinationConditions.CopyDestinationReady;

    private readonly FolderJobs _jobs = new(client, clock);

    /// <summary>Records which settings need no further test, and which have a result.</summary>
    public static void Record(KvScheduleStatus status, AccessTest[] tests)
    {
        string[] settled = [.. tests.Where(test => test.Step.Recheck is null).Select(test => test.Attempt)];
        string[] judged =
            [.. tests.Where(test => test.Step.Condition?.Reason != "Checking").Select(test => test.Hash)];
        status.AccessChecked = settled.Length > 0 ? settled : null;
        status.AccessReported = judged.Length > 0 ? judged : null;
    }

    /// <returns>The test of the destination, followed by that of the copies' destination if there is one.</returns>
    public async Task<AccessTest[]> CheckAsync(ClusterLayout layout, ClusterSnapshots found, CancellationToken token)
    {
        SnapshotScheduleSpec spec = layout.Spec.Snapshots!;
        AccessTest first = await CheckAsync(layout, ConditionType, spec.Destination, found.Scheduled, token);
        return spec.CopyTo is null
            ? [first]
            : [first, await CheckAsync(layout, CopyConditionType, spec.CopyTo, found.Copies, token)];
    }

    private async Task<AccessTest> CheckAsync(
        ClusterLayout layout,
        string type,
        SnapshotDestination destination,
        V1KvSnapshot[] snapshots,
        CancellationToken token)
    {
        DestinationState target = await DestinationState.ReadAsync(client, new(layout, destination), token);
        KvScheduleStatus? before = layout.Cluster.Status?.Snapshots;
        V1Condition? known = StatusWriter.ConditionOf(layout.Cluster, type);
        string hash = ShortHash.Of(string.Join(
            '\n', type, target.AccessHash, layout.Spec.Snapshots!.Retention is null, layout.Images.ForJobs));
        string attempt = ShortHash.Of(
            hash + snapshots.Where(each => each.Status?.Phase == SnapshotReport.Failed)
                .MaxBy(SnapshotReport.TimeOf)?.Uid());
        FolderStep step = known is not null && before?.AccessChecked?.Contains(attempt) == true
            ? new FolderStep(known)
            : ToStep(layout, type, destination, await _jobs.RunAsync(layout, destination, attempt, ["check"], token));

        // The result for the same settings stays visible while the test is repeated.
        if (step.Condition?.Reason == "Checking" && known is not null && before?.AccessReported?.Contains(hash) == true)
            step = step with { Condition = known };
        return new AccessTest(target with { Access = step.Condition }, hash, attempt, step);
    }

    private FolderStep ToStep(
        ClusterLayout layout, string type, SnapshotDestination destination, FolderOutcome outcome)
    {
        string place = FolderJobs.PlaceOf(destination);
        FolderStep Report(string status, string reason, string text) => new(StatusWriter.Condition(
            layout.Cluster, type, new Assessment(status, reason, place + text), clock.GetUtcNow().UtcDateTime));

        if (outcome.Failure is var (_, reason, cause))
        {
            return reason == FolderOutcome.ImageTooOld
                ? Report("Unknown", reason, $"was not tested. {cause}") with { Finished = outcome.Job }
                : Report("False", reason, $"cannot be used: {cause}") with { Recheck = outcome.Recheck };
        }

        if (JobResult.Parse<MissingRights>(outcome.Output) is not { } missing)
        {
            string doing = outcome.Delay is { } why ? $"waits for the Job that tests it: {why}" : "is being tested.";
            return Report("Unknown", "Checking", doing) with { Recheck = outcome.Recheck };
        }

        static string Lack(string? right, string purpose) =>
            right is null ? "" : $" The credentials lack {right}, to {purpose}.";
        string lacks = Lack(missing.Write, "take snapshots") + Lack(missing.Read, "verify and restore snapshots") +
            Lack(missing.Delete, "delete snapshots") + Lack(missing.List, "list snapshots and restore the newest");
        bool isUsable = missing is { Write: null, Read: null } &&
            (missing.Delete is null || layout.Spec.Snapshots!.Retention is null);
        return isUsable
            ? Report("True", "AccessTested", $"accepts snapshots.{lacks}") with { Finished = outcome.Job }
            : Report("False", "RightMissing", $"denies access.{lacks}") with { Recheck = outcome.Recheck };
    }
}

/// <param name="Hash">Covers all that the result depends on.</param>
/// <param name="Attempt">Also changes with each failed snapshot.</param>
internal sealed record AccessTest(DestinationState Target, string Hash, string Attempt, FolderStep Step);
