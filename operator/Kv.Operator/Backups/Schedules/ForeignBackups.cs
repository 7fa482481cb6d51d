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

/// <summary>Searches a schedule's folder for another cluster's snapshots, and reports the result in the condition
/// ForeignBackups. The search runs for a cluster that has started empty or from copied volumes. Such a cluster may
/// stand in for a lost cluster, as when a GitOps tool applies the manifest again, or it may run beside its original.
/// Every snapshot in the folder that is older than the KvCluster is then another cluster's.</summary>
internal sealed class ForeignBackups(IKubernetesClient client, TimeProvider clock)
{
    public const string ConditionType = StoredForeignBackups.ConditionType;

    private static readonly TimeSpan BetweenChecks = TimeSpan.FromDays(1);
    private static readonly TimeSpan ForPrerequisites = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ForJob = TimeSpan.FromSeconds(2);

    private readonly SnapshotPrerequisites _prerequisites = new(client);
    private readonly JobRunner _jobs = new(client, clock);

    /// <summary>Whether the schedule's present destination has yet to be searched for another cluster's snapshots.
    /// Scheduled snapshots wait for that search, because its result decides whether they go to a subfolder. A search
    /// that has failed is due again before each run of the schedule.</summary>
    public static bool IsUndecided(ClusterLayout layout)
    {
        if (layout.Spec.Snapshots is null || layout.Cluster.Status is not { ClusterId: not null } status)
            return false;

        var stored = StoredForeignBackups.Read(layout.Cluster);
        if (stored.Result == ForeignSearch.NoResult)
            return NeedsFirstSearch(layout, status);
        if (!stored.IsCurrent)
            return true;
        bool hasRunStartedSince = status.Snapshots?.DestinationCheckedAt < status.Snapshots?.LastRun;
        return stored.Result == ForeignSearch.Failed && hasRunStartedSince;
    }

    /// <summary>Whether the search for another cluster's snapshots is due, has failed or has not finished. In each of
    /// these cases, the operator does not know what the folder holds.</summary>
    public static bool IsUnknown(ClusterLayout layout) =>
        IsUndecided(layout) ||
        StoredForeignBackups.Read(layout.Cluster).Result is ForeignSearch.Running or ForeignSearch.Failed;

    /// <summary>Starts the search of the schedule's folder for another cluster's snapshots, or reads its result, if a
    /// search is due.</summary>
    /// <param name="target">The schedule's present destination.</param>
    /// <param name="status">The status to save. This method sets the time and the destination of the last search in
    /// it.</param>
    public async Task<DestinationCheck> CheckAsync(
        ClusterLayout layout, DestinationState target, KvScheduleStatus status, CancellationToken cancellationToken)
    {
        V1KvCluster cluster = layout.Cluster;
        var stored = StoredForeignBackups.Read(cluster);
        DestinationCheck check =
            await AdvanceAsync(layout, stored, $"{target.AccessHash[..7]}-list", cancellationToken);
        bool isAboutPresentDestination = check.IsNew || stored.IsCurrent;
        status.DestinationCheckedAt = check.CheckedAt;
        status.CheckedDestination =
            isAboutPresentDestination ? target.Place : cluster.Status?.Snapshots?.CheckedDestination;
        if (isAboutPresentDestination || check.Result == ForeignSearch.NoResult)
            return check;

        // The stored result is about an earlier destination, so it gives way to a note that the search is running.
        DestinationCheck running = Report(cluster, ForeignSearch.Running, "is being checked for earlier snapshots.");
        return check with { Result = running.Result, Condition = running.Condition };
    }

    /// <summary>Whether a cluster's backup folder needs a first search for another cluster's snapshots. It does if the
    /// cluster has had no successful scheduled snapshot and no restore yet, and has started from copied volumes or
    /// without any data.</summary>
    private static bool NeedsFirstSearch(ClusterLayout layout, KvClusterStatus status)
    {
        if (status.Snapshots?.LastSuccess is not null || status.LastRecovery is not null)
            return false;
        if (status.CopiedAt is not null)
            return true;
        return layout.RestoredFrom is null && SnapshotLineage.WasFormedBy(layout, layout.Uid);
    }

    /// <summary>Advances the search for another cluster's snapshots in the folder of this cluster's snapshot schedule,
    /// if a search is due. Existing KvSnapshot objects may give the answer. Otherwise a Job looks for files that are
    /// older than the KvCluster.</summary>
    /// <param name="stored">The result of the last search, which is returned while there is no new result.</param>
    private async Task<DestinationCheck> AdvanceAsync(
        ClusterLayout layout, StoredForeignBackups stored, string jobName, CancellationToken cancellationToken)
    {
        V1KvCluster cluster = layout.Cluster;
        DateTime? checkedAt = cluster.Status?.Snapshots?.DestinationCheckedAt;
        var unchanged = new DestinationCheck(stored.Result, stored.Condition, checkedAt);

        // A search that has found snapshots or has failed is repeated daily, because the folder may have been emptied
        // or repaired since.
        bool isRepeatedDaily = stored.Result is not (ForeignSearch.NoResult or ForeignSearch.NoneFound);
        bool isRecent = clock.GetUtcNow().UtcDateTime - checkedAt < BetweenChecks;

        // After a restore or a promotion, the advice to restore the snapshots that were found is out of date.
        bool hasRecoveredSince =
            stored.Result == ForeignSearch.Found && cluster.Status?.LastRecovery?.StartedAt > checkedAt;
        bool isDue = (isRepeatedDaily && !isRecent) || hasRecoveredSince || IsUndecided(layout);
        if (!isDue)
            return unchanged;

        var folder = new BackupFolder(layout, layout.Spec.Snapshots!.Destination);
        DestinationCheck waiting = unchanged with { Recheck = ForJob };
        if (await client.GetAsync<V1Job>(
            folder.JobName(jobName), layout.Namespace, cancellationToken) is { } running)
        {
            return await ReadAsync(folder, running, cancellationToken) ?? waiting;
        }

        if (await FindObjectsAsync(cluster, folder, cancellationToken) is { } found)
            return Found(cluster, found);
        if (await _prerequisites.FindAsync(folder, cancellationToken) is not null)
            return waiting with { Recheck = ForPrerequisites }; // The first snapshot will report what is missing.

        string before = TimeConverter.ToText(cluster.CreationTimestamp() ?? DateTime.UnixEpoch);
        V1Job job = folder.SnapshotCommand(jobName, "latest", $"--before={before}");
        return await JobRunner.RefusalOfAsync(_jobs.StartAsync(job, layout, cancellationToken)) is { } refusal
            ? Failed(cluster, refusal)
            : waiting;
    }

    /// <summary>Reads the result of the Job that searches the backup folder for another cluster's snapshots.</summary>
    /// <returns>Null if the Job is still running, or was stuck and has been deleted so that it starts again.</returns>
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
                : Report(cluster, ForeignSearch.NoneFound, "holds no snapshots of an earlier cluster.");
            return check with { Finished = job };
        }

        // A Job that has failed is reported and not started again at once, because the first scheduled snapshot waits
        // for the result of the search.
        V1JobCondition? failed = _jobs.FailureOf(job, answer);
        if (failed is null && !JobConditions.IsComplete(job) && !answer.HasEnded)
            return null;
        string cause = answer.Problem ?? failed?.Message ?? "The Job's result was lost.";
        return Failed(cluster, cause) with { Finished = job };
    }

    /// <summary>Looks for KvSnapshots that show, without a Job, that an earlier cluster of this name has written to the
    /// folder. Returns null if there are none.</summary>
    private async Task<Listing?> FindObjectsAsync(
        V1KvCluster cluster, BackupFolder folder, CancellationToken cancellationToken)
    {
        string place = AllowedDestinations.Describe(folder.Destination);
        V1KvSnapshot[] earlier =
        [
            .. (await client.ListAsync<V1KvSnapshot>(cluster.Namespace(), cancellationToken: cancellationToken))
                .Where(each => each.Spec.Cluster == cluster.Name())
                .Where(each => AllowedDestinations.Describe(each.Spec.Destination) == place)
                .Where(each => SnapshotReport.IsGood(each) && each.Status.CompletedAt < cluster.CreationTimestamp())
                .Where(each => SnapshotLineage.OtherNamespaceOf(each) is null),
        ];
        return earlier.MaxBy(SnapshotReport.TimeOf) is { } newest
            ? new Listing(earlier.Length, newest.Status.Location, newest.Status.CompletedAt)
            : null;
    }

    /// <summary>Reports that the backup folder holds another cluster's snapshots. The message names the newest of them,
    /// and says that this cluster's snapshots go to a subfolder.</summary>
    private DestinationCheck Found(V1KvCluster cluster, Listing listing)
    {
        string newest = $"The newest of {listing.Count} is {listing.Location}, from {listing.Time:u}.";

        // The archive of the earlier cluster, if it had one, has the writes that were made after its last snapshot.
        string wayBack = cluster.Spec.Archive is null
            ? "To get that data back, create a KvCluster with spec.bootstrap.fromSnapshot."
            : "If that cluster had an archive, restore the timeline that status.archive.earlierTimelines lists for " +
                "it, which has later writes. Otherwise create a KvCluster with spec.bootstrap.fromSnapshot.";
        if (cluster.Status.LastRecovery is not null)
            wayBack = "This cluster has been restored or promoted since it began, so it may not need that data.";
        string problem = cluster.Status.CopiedAt is null
            ? "holds snapshots of an earlier cluster with this name, but this cluster did not start from them. " +
                $"{newest} {wayBack}"
            : $"holds snapshots from before this cluster was started from copied volumes. {newest}";
        return Report(
            cluster,
            ForeignSearch.Found,
            $"{problem} The files are kept, and this cluster's scheduled snapshots go to the subfolder " +
            $"{cluster.Status.ClusterId}.");
    }

    /// <summary>Reports that the search for another cluster's snapshots has failed. If an earlier search has found such
    /// snapshots in the same destination, that result stays.</summary>
    private DestinationCheck Failed(V1KvCluster cluster, string cause)
    {
        var stored = StoredForeignBackups.Read(cluster);
        return stored is { Result: ForeignSearch.Found, IsCurrent: true }
            ? new DestinationCheck(stored.Result, stored.Condition, clock.GetUtcNow().UtcDateTime)
            : Report(cluster, ForeignSearch.Failed, $"could not be checked for earlier snapshots. {cause}");
    }

    /// <summary>Builds a new result of the search for another cluster's snapshots, with the condition that reports
    /// it.</summary>
    /// <param name="text">The rest of a message that begins with the name of the destination.</param>
    private DestinationCheck Report(V1KvCluster cluster, ForeignSearch result, string text)
    {
        string message = FolderJobs.PlaceOf(cluster.Spec.Snapshots!.Destination) + text;
        Assessment assessment = result switch
        {
            ForeignSearch.Found => Assessment.True("Found", message),
            ForeignSearch.NoneFound => Assessment.False("NoneFound", message),
            ForeignSearch.Running => Assessment.Unknown(StoredForeignBackups.RunningReason, message),
            _ => Assessment.Unknown("CheckFailed", message),
        };
        DateTime now = clock.GetUtcNow().UtcDateTime;
        V1Condition condition = StatusWriter.Condition(cluster, ConditionType, assessment, now);
        return new DestinationCheck(result, condition, now) { IsNew = true };
    }

    private sealed record Listing(int Count, string? Location, DateTime? Time);
}

/// <summary>The state of the search for another cluster's snapshots after one reconcile.</summary>
/// <param name="Condition">The condition to save; null if the cluster needs no search, or if its first search is still
/// running.</param>
internal sealed record DestinationCheck(ForeignSearch Result, V1Condition? Condition, DateTime? CheckedAt)
{
    /// <summary>Whether this reconcile has produced the result of the search for another cluster's snapshots, instead
    /// of taking that result from the stored status.</summary>
    public bool IsNew { get; init; }
    /// <summary>The finished Job, which is deleted once its result is saved in the status; null if there is no such
    /// Job.</summary>
    public V1Job? Finished { get; init; }

    public TimeSpan? Recheck { get; init; }
}
