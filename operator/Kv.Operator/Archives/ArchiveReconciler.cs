using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Snapshots;

namespace Kv.Operator.Archives;

/// <summary>Runs a cluster's archiver and its trial restores, and reports from when until when the cluster can be
/// restored. It never deletes anything in the archive, not even when the archive is turned off.</summary>
public sealed class ArchiveReconciler(
    IKubernetesClient client,
    IArchiverClient archivers,
    ISnapshotEvents events,
    OperatorDefaults defaults,
    TimeProvider clock)
{
    public const string ConditionType = "ArchiveReady";

    private const string Restorable = "The cluster can be restored to any moment that status.archive shows.";
    private const int MessageLengthMax = 1500;
    private const int TimelinesMax = 16;

    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan WhileStarting = TimeSpan.FromSeconds(2);

    /// <summary>The status is itself a write to Kubernetes, so it does not follow every segment.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(30);

    private readonly ArchiverKeeper _pods = new(client, clock);
    private readonly ArchiveJobs _jobs = new(client, clock);

    /// <returns>The requeue delay; null for no requeue.</returns>
    /// <exception cref="KubernetesException">The API server rejected a request; retry later.</exception>
    public async Task<TimeSpan?> ReconcileAsync(string @namespace, string name, CancellationToken cancellationToken)
    {
        V1KvCluster? cluster = await client.GetAsync<V1KvCluster>(name, @namespace, cancellationToken);
        if (cluster is null || cluster.DeletionTimestamp() is not null)
            return null;
        var layout = new ClusterLayout(cluster, defaults);
        if (layout.ArchiveDestination is not null && cluster.Status.Archive is null)
        {
            // The status shows that there may be a pod, also once the spec no longer does.
            await SaveAsync(cluster, new KvArchiveStatus(), [], cancellationToken);
            return TimeSpan.FromMilliseconds(50);
        }

        (V1Pod? pod, (string, string)? problem) = await _pods.KeepAsync(layout, cancellationToken);
        if (layout.ArchiveDestination is null)
        {
            if (pod is null)
                await SaveAsync(cluster, status: null, [], cancellationToken);
            return null;
        }

        ArchiverReport? report = pod?.Status?.PodIP is { Length: > 0 } address
            ? await archivers.AskAsync(address, cancellationToken)
            : null;
        KvArchiveStatus status = Merge(cluster, report);
        (string Status, string Reason, string Message) finding = Judge(cluster, report, problem, status.Until);
        bool isArchiving = finding.Reason is "Archiving" or "UpkeepFailing" or "ClocksDiffer" &&
            !layout.IsAsleep && cluster.Status is { Recovery: null, QuorumLostSince: null };
        FolderStep trial = cluster.Spec.Paused == true
            ? new FolderStep(StatusWriter.ConditionOf(cluster, ArchiveJobs.ConditionType))
            : await _jobs.VerifyAsync(layout, status, isArchiving, cancellationToken);
        finding.Message = finding.Message[..Math.Min(finding.Message.Length, MessageLengthMax)];
        V1Condition? ready = layout.IsAsleep
            ? null
            : StatusWriter.Condition(cluster, ConditionType, finding, clock.GetUtcNow().UtcDateTime);
        await SaveAsync(cluster, status, [ready, trial.Condition], cancellationToken);
        Announce(cluster, status);
        if (trial.Finished is { } job)
            await client.DeleteAsync(job, "Background", cancellationToken);
        TimeSpan pause = finding.Reason == "Starting" && !layout.IsAsleep ? WhileStarting : Heartbeat;
        return trial.Recheck < pause ? trial.Recheck : pause;
    }

    private KvArchiveStatus Merge(V1KvCluster cluster, ArchiverReport? report)
    {
        KvArchiveStatus status = KubernetesJson.Clone(cluster.Status?.Archive ?? new KvArchiveStatus());
        if (report is not { Until: { } until })
            return status;

        // The status has whole seconds, and both ends must be restorable.
        static DateTime Floor(DateTime time) => time.AddTicks(-(time.Ticks % TimeSpan.TicksPerSecond));
        bool isRecent =
            (clock.GetUtcNow().UtcDateTime - status.Until)?.Duration() < ReportInterval && status.Until > status.From;
        if (status.Timeline != report.Timeline || !isRecent)
            (status.Until, status.UntilRevision) = (Floor(until), report.UntilRevision);
        (status.Timeline, status.From, status.FromRevision) =
            (report.Timeline, report.From is { } from ? Floor(from).AddSeconds(1) : null, report.FromRevision);
        KvTimelineStatus[] earlier =
            [.. (report.Timelines ?? []).Where(each => each.Timeline != report.Timeline).TakeLast(TimelinesMax)];
        foreach (KvTimelineStatus each in earlier)
            (each.From, each.Until) = (Floor(each.From ?? until).AddSeconds(1), Floor(each.Until ?? until));
        status.EarlierTimelines = earlier.Length > 0 ? earlier : null;
        status.GapEndedAt = report.GapEnded is { } gap ? Floor(gap) : status.GapEndedAt;
        return status;
    }

    private (string, string, string) Judge(
        V1KvCluster cluster, ArchiverReport? report, (string Reason, string Message)? problem, DateTime? until)
    {
        // An idle archiver stores a segment every six intervals.
        TimeSpan limit = TimeSpan.FromSeconds(6 * cluster.Spec.Archive!.IntervalSeconds) + (2 * ReportInterval);
        bool isRecent = clock.GetUtcNow().UtcDateTime - until <= limit;
        string known = until is null ? "Nothing is archived yet." : $"The archive ends at {until:u}.";
        if (problem is var (reason, message))
            return ("False", reason, $"{known} {message}");
        V1Condition? before = StatusWriter.ConditionOf(cluster, ConditionType);
        if (report is null && isRecent && before?.Status == "False")
            return ("False", before.Reason, before.Message);
        return report switch
        {
            { Until: null, Problem: { } cause } => ("False", "Behind", $"{known} The archiver reports: {cause}"),
            { Until: null } => ("False", "Starting", $"{known} The archiver reads the archive, or takes a snapshot."),
            null when until is null => ("False", "Starting", $"{known} The archiver has not answered on port 2381."),
            null when !isRecent => ("False", "Behind", $"{known} The archiver does not answer on port 2381."),
            { } when report.ClusterId != cluster.Status?.ClusterId =>
                ("False", "Starting", $"{known} The cluster is being restored."),
            { Problem: { } cause } when !isRecent => ("False", "Behind", $"{known} The archiver reports: {cause}"),
            { ClockProblem: { } cause } => ("False", "ClocksDiffer", $"{known} Correct the clocks: {cause}."),
            { } when until > clock.GetUtcNow().UtcDateTime + ReportInterval =>
                ("False", "ClocksDiffer", $"{known} That is in the future by the operator's clock."),
            { } when !isRecent => ("False", "Behind", $"{known} The archiver is catching up, or waits for an answer."),
            { UpkeepProblem: { } cause } =>
                ("False", "UpkeepFailing", $"The log is archived, but snapshots or retention fail: {cause}"),
            { Problem: { } cause } => ("True", "Archiving", $"{Restorable} The archiver reports: {cause}"),
            _ => ("True", "Archiving", Restorable),
        };
    }

    private void Announce(V1KvCluster cluster, KvArchiveStatus status)
    {
        KvArchiveStatus? before = cluster.Status?.Archive;
        if (status.GapEndedAt != before?.GapEndedAt)
        {
            events.Publish(cluster, isWarning: true, "ArchiveGap",
                $"Some log was never archived, or the cluster has lost its data. " +
                $"Timeline {status.Timeline} begins at {status.GapEndedAt:u}.");
        }
    }

    private Task SaveAsync(
        V1KvCluster cluster, KvArchiveStatus? status, V1Condition?[] own, CancellationToken cancellationToken) =>
        StatusWriter.SaveAsync(
            client,
            cluster,
            whole => whole.Archive = status,
            condition => condition.Type is ConditionType or ArchiveJobs.ConditionType,
            own,
            cancellationToken);
}
