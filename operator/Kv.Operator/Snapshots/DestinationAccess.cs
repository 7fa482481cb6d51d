using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Objects;

namespace Kv.Operator.Snapshots;

/// <summary>Tests the permissions in a schedule's destinations when they are set or changed, so that a mistake is
/// reported at once and not at the first scheduled run. A failed test is repeated. Snapshots never wait for the
/// test.</summary>
internal sealed class DestinationAccess(IKubernetesClient client, TimeProvider clock)
{
    public const string ConditionType = "DestinationReady";
    public const string CopyConditionType = "CopyDestinationReady";

    private readonly FolderJobs _jobs = new(client, clock);

    /// <param name="status">Updated with the hashes of the settings that need no further test.</param>
    public async Task<FolderStep[]> CheckAsync(
        ClusterLayout layout, KvScheduleStatus status, CancellationToken cancellationToken)
    {
        SnapshotScheduleSpec spec = layout.Spec.Snapshots!;
        List<FolderStep> steps = [];
        List<string> settled = [];
        foreach ((string type, SnapshotDestination? destination) in
            new[] { (ConditionType, spec.Destination), (CopyConditionType, spec.CopyTo) })
        {
            if (destination is null)
                continue;
            V1Condition? known = StatusWriter.ConditionOf(layout.Cluster, type);
            string hash = ShortHash.Of(string.Join(
                '\n',
                type,
                KubernetesJson.Serialize(destination),
                spec.ServiceAccountName ?? layout.Spec.Scheduling?.ServiceAccountName,
                spec.Retention is null,
                layout.Images.ForJobs));
            bool wasSettled = layout.Cluster.Status?.Snapshots?.AccessChecked?.Contains(hash) == true;
            FolderOutcome? outcome = wasSettled && known is not null
                ? null
                : await _jobs.RunAsync(layout, destination, hash, ["check"], cancellationToken);
            FolderStep step = outcome is null ? new FolderStep(known) : ToStep(layout, type, destination, outcome);
            steps.Add(step);
            if (step.Recheck is null)
                settled.Add(hash);
        }

        status.AccessChecked = settled.Count > 0 ? settled : null;
        return [.. steps];
    }

    private FolderStep ToStep(
        ClusterLayout layout, string type, SnapshotDestination destination, FolderOutcome outcome)
    {
        string place = FolderJobs.PlaceOf(destination);
        FolderStep Report(string status, string reason, string text) => new(StatusWriter.Condition(
            layout.Cluster, type, (status, reason, place + text), clock.GetUtcNow().UtcDateTime));

        if (outcome.Failure is var (reason, cause))
        {
            return reason == FolderOutcome.ImageTooOld
                ? Report("Unknown", reason, $"was not tested. {cause}") with { Finished = outcome.Job }
                : Report("False", reason, $"cannot be used: {cause}") with { Recheck = outcome.Recheck };
        }

        if (JobResult.Parse<MissingRights>(outcome.Output) is not { } missing)
        {
            // A known problem stays visible while the test is repeated.
            V1Condition? known = StatusWriter.ConditionOf(layout.Cluster, type);
            bool hasFailed =
                known is { Status: "False", Message: { } text } && text.StartsWith(place, StringComparison.Ordinal);
            FolderStep waiting = hasFailed ? new FolderStep(known) : Report("Unknown", "Checking", "is being tested.");
            return waiting with { Recheck = outcome.Recheck };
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

    /// <summary>The result of <c>snapshot check</c>. Each field names the permission that the operation lacks, and is
    /// null if the operation is allowed.</summary>
    private sealed record MissingRights(string? List, string? Write, string? Read, string? Delete);
}
