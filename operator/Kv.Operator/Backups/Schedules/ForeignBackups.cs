using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Resources.Jobs;

namespace Kv.Operator.Backups.Schedules;

/// <summary>Computes the ForeignBackups condition of a cluster that started empty or from copied volumes. Such a
/// cluster may stand in for a lost one, as when a GitOps tool applies its manifest again, or run beside its original.
/// Every snapshot in its folder that is older than the KvCluster is then another cluster's.</summary>
internal sealed class ForeignBackups(IKubernetesClient client, TimeProvider clock)
{
    public const string ConditionType = "ForeignBackups";

    private static readonly TimeSpan BetweenChecks = TimeSpan.FromDays(1);
    private static readonly TimeSpan ForPrerequisites = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ForJob = TimeSpan.FromSeconds(2);

    private readonly SnapshotPrerequisites _prerequisites = new(client);
    private readonly JobRunner _jobs = new(client, clock);

    public static V1Condition? ConditionOf(V1KvCluster cluster) =>
        cluster.Status?.Conditions?.FirstOrDefault(each => each.Type == ConditionType);

    /// <summary>Whether the schedule's current destination has yet to be checked. A failed check is repeated before
    /// each run.</summary>
    public static bool IsUndecided(ClusterLayout layout)
    {
        if (layout.Spec.Snapshots is null || layout.Cluster.Status is not { ClusterId: not null } status)
            return false;
        if (ConditionOf(layout.Cluster) is { } known)
        {
            return !IsCurrent(layout.Cluster) ||
                (known.Status == "Unknown" && status.Snapshots?.DestinationCheckedAt < status.Snapshots?.LastRun);
        }

        return status is { Snapshots: null or { LastSuccess: null }, LastRecovery: null } &&
            (status.CopiedAt is not null ||
                (layout.RestoredFrom is null && SnapshotLineage.WasFormedBy(layout, layout.Uid)));
    }

    /// <summary>Whether the search for another cluster's snapshots is due, but has failed or has not finished. Such a
    /// search says nothing about the folder.</summary>
    public static bool IsUnknown(ClusterLayout layout) =>
        IsUndecided(layout) || ConditionOf(layout.Cluster)?.Status == "Unknown";

    /// <param name="status">Updated with the time and the destination of the last check.</param>
    public async Task<DestinationCheck> CheckAsync(
        ClusterLayout layout, DestinationState target, KvScheduleStatus status, CancellationToken cancellationToken)
    {
        DestinationCheck check = await AdvanceAsync(layout, $"{target.AccessHash[..7]}-list", cancellationToken);
        bool isCurrent = !ReferenceEquals(check.Condition, ConditionOf(layout.Cluster)) || IsCurrent(layout.Cluster);
        status.DestinationCheckedAt = check.CheckedAt;
        status.CheckedDestination = isCurrent ? target.Place : layout.Cluster.Status?.Snapshots?.CheckedDestination;
        return isCurrent || check.Condition is null
            ? check
            : check with { Condition = Checking(layout.Cluster) };
    }

    private static bool IsCurrent(V1KvCluster cluster) => ConditionOf(cluster) is { Reason: not "Checking" } known &&
        FolderJobs.IsAbout(known, cluster.Status.Snapshots?.CheckedDestination, cluster.Spec.Snapshots!.Destination);

    private V1Condition? Checking(V1KvCluster cluster) =>
        Report(cluster, "Unknown", "Checking", "is being checked for earlier snapshots.").Condition;

    private async Task<DestinationCheck> AdvanceAsync(
        ClusterLayout layout, string jobName, CancellationToken cancellationToken)
    {
        V1KvCluster cluster = layout.Cluster;
        V1Condition? known = ConditionOf(cluster);
        DateTime? checkedAt = cluster.Status?.Snapshots?.DestinationCheckedAt;
        bool isStale = known is { Status: not "False" } && !(clock.GetUtcNow().UtcDateTime - checkedAt < BetweenChecks);
        if (!isStale && !IsUndecided(layout))
            return new DestinationCheck(known, checkedAt);

        var folder = new BackupFolder(layout, layout.Spec.Snapshots!.Destination);
        var waiting = new DestinationCheck(known, checkedAt) { Recheck = ForJob };
        if (await client.GetAsync<V1Job>(
            folder.JobName(jobName), layout.Namespace, cancellationToken) is { } running)
        {
            return await ReadAsync(folder, running, cancellationToken) ?? waiting;
        }

        if (await FindObjectsAsync(cluster, folder, cancellationToken) is { } found)
            return Found(cluster, found);
        if (await _prerequisites.FindAsync(folder, cancellationToken) is not null)
            return waiting with { Recheck = ForPrerequisites }; // The first snapshot reports the same problem.

        string before = TimeConverter.ToText(cluster.CreationTimestamp() ?? DateTime.UnixEpoch);
        V1Job job = folder.SnapshotCommand(jobName, "latest", $"--before={before}");
        return await JobRunner.RefusalOfAsync(_jobs.StartAsync(job, layout, cancellationToken)) is { } refusal
            ? Failed(cluster, refusal)
            : waiting;
    }

    private async Task<DestinationCheck?> ReadAsync(BackupFolder folder, V1Job job, CancellationToken cancellationToken)
    {
        V1KvCluster cluster = folder.Layout.Cluster;
        JobResult answer = await _jobs.ReadAsync(job, cancellationToken);
        if (await _jobs.DropIfStuckAsync(job, answer, folder.Layout, cancellationToken))
            return null;
        if (JobResult.Parse<Listing>(answer.Output) is { } listing)
        {
            string url = folder.Url;
            DestinationCheck check = listing.Count > 0
                ? Found(cluster, listing with { Location = SnapshotStorage.LocationOf(listing.Location ?? url) })
                : Report(cluster, "False", "NoneFound", "holds no snapshots of an earlier cluster.");
            return check with { Finished = job };
        }

        // The first scheduled snapshot waits for the result, so a failed attempt is not retried.
        V1JobCondition? failed = _jobs.FailureOf(job, answer);
        if (failed is null && !JobConditions.IsComplete(job) && !answer.HasEnded)
            return null;
        string cause = answer.HasEnded && answer.Failure is null
            ? "The members' image may be too old for this check."
            : answer.Problem ?? failed?.Message ?? "The Job's result was lost.";
        return Failed(cluster, cause) with { Finished = job };
    }

    private async Task<Listing?> FindObjectsAsync(
        V1KvCluster cluster, BackupFolder folder, CancellationToken cancellationToken)
    {
        string place = AllowedDestinations.Describe(folder.Destination);
        V1KvSnapshot[] earlier =
        [
            .. (await client.ListAsync<V1KvSnapshot>(cluster.Namespace(), cancellationToken: cancellationToken))
                .Where(each =>
                    each.Spec.Cluster == cluster.Name() &&
                        AllowedDestinations.Describe(each.Spec.Destination) == place &&
                    SnapshotReport.IsGood(each) && each.Status.CompletedAt < cluster.CreationTimestamp() &&
                    SnapshotLineage.OtherNamespaceOf(each) is null),
        ];
        return earlier.MaxBy(SnapshotReport.TimeOf) is { } newest
            ? new Listing(earlier.Length, newest.Status.Location, newest.Status.CompletedAt)
            : null;
    }

    private DestinationCheck Found(V1KvCluster cluster, Listing listing)
    {
        string newest = $"The newest of {listing.Count} is {listing.Location}, from {listing.Time:u}.";
        string problem = cluster.Status.CopiedAt is null
            ? "holds snapshots of an earlier cluster with this name, but this cluster did not start from them. " +
                $"{newest} To get that data back, create a KvCluster with spec.bootstrap.fromSnapshot."
            : $"holds snapshots from before this cluster was started from copied volumes. {newest}";
        return Report(
            cluster,
            "True",
            "Found",
            $"{problem} The files are kept, and this cluster's scheduled snapshots go to the subfolder " +
            $"{cluster.Status.ClusterId}.");
    }

    private DestinationCheck Failed(V1KvCluster cluster, string cause) =>
        ConditionOf(cluster) is { Status: "True" } known && IsCurrent(cluster)
            ? new DestinationCheck(known, clock.GetUtcNow().UtcDateTime)
            : Report(cluster, "Unknown", "CheckFailed", $"could not be checked for earlier snapshots. {cause}");

    private DestinationCheck Report(V1KvCluster cluster, string status, string reason, string text)
    {
        DateTime now = clock.GetUtcNow().UtcDateTime;
        V1Condition condition = StatusWriter.Condition(
            cluster, ConditionType, new Assessment(status, reason, PlaceOf(cluster.Spec.Snapshots!) + text), now);
        return new DestinationCheck(condition, now);
    }

    private static string PlaceOf(SnapshotScheduleSpec schedule) => FolderJobs.PlaceOf(schedule.Destination);

    private sealed record Listing(int Count, string? Location, DateTime? Time);
}

/// <summary>The state of the check for another cluster's backups.</summary>
/// <param name="Condition">Null if the cluster needs no check, or the first one is still running.</param>
internal sealed record DestinationCheck(V1Condition? Condition, DateTime? CheckedAt)
{
    /// <summary>The Job to delete once the condition is saved.</summary>
    public V1Job? Finished { get; init; }

    public TimeSpan? Recheck { get; init; }
}
