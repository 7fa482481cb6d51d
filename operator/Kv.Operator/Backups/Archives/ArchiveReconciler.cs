using System.Collections.Concurrent;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Configuration.Times;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Backups.Archives;

/// <summary>Runs a cluster's archiver and its trial restores, and reports from when until when the cluster can be
/// restored. It never deletes anything in the archive, not even when the archive is turned off.</summary>
/// <remarks>The archiver has no access to the Kubernetes API, so the operator polls its /status. The restorable range
/// in that <see cref="ArchiverReport"/> is stored in status.archive, and stays there while the archiver does not
/// answer. So a short restart of the archiver raises no alert: the condition turns false only once the range's end is
/// too old.</remarks>
public sealed class ArchiveReconciler(
    IKubernetesClient client,
    IArchiverClient archivers,
    ISnapshotEvents events,
    OperatorDefaults defaults,
    TimeProvider clock)
{
    public const string ConditionType = "ArchiveReady";

    private const string Restorable = "The cluster can be restored to any moment that status.archive shows.";
    private const string GoesOn = "goes on with the old settings, and the old retention.";
    private const int TimelinesMax = 16;

    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan WhileStarting = TimeSpan.FromSeconds(2);

    /// <summary>How often status.archive.until advances at most. Each time is a write to the Kubernetes API.</summary>
    private static readonly TimeSpan UsualReportInterval = TimeSpan.FromSeconds(30);

    private readonly ArchiverKeeper _pods = new(client, clock);
    private readonly ArchiveJobs _jobs = new(client, clock);
    private readonly ConcurrentDictionary<ObjectKey, WorkingArchiver> _working = new();

    private TimeSpan ReportInterval => defaults.Pace.BetweenReports(UsualReportInterval);

    public void Forget(V1KvCluster cluster) => _working.TryRemove(ObjectKey.Of(cluster), out _);

    /// <summary>A routine pass. While an archiver works, it asks only that archiver, and relies on the cache and on
    /// what the last full pass has read.</summary>
    /// <returns>The requeue delay; null for no requeue.</returns>
    public async Task<TimeSpan?> PollAsync(V1KvCluster cached, CancellationToken cancellationToken)
    {
        var layout = new ClusterLayout(cached, defaults);
        if (_working.TryGetValue(ObjectKey.Of(cached), out WorkingArchiver? known) && StillHolds(known, layout))
        {
            ArchiverReport? report = await archivers.AskAsync(known.Address, cancellationToken);
            if (report?.IsWell(cached) == true)
                return await ReportAsync(layout, new KeptPod(), report, known.Keys, cancellationToken);
        }

        return await ReconcileAsync(layout.Namespace, layout.Name, cancellationToken);
    }

    /// <returns>The requeue delay; null for no requeue.</returns>
    /// <exception cref="KubernetesException">The API server rejected a request; retry later.</exception>
    public async Task<TimeSpan?> ReconcileAsync(string @namespace, string name, CancellationToken cancellationToken)
    {
        _working.TryRemove(new ObjectKey(@namespace, name), out _);
        V1KvCluster? cluster = await client.GetAsync<V1KvCluster>(name, @namespace, cancellationToken);
        if (cluster is null || cluster.DeletionTimestamp() is not null)
            return null;
        var layout = new ClusterLayout(cluster, defaults);
        if (layout.IsStandby)
        {
            await StopAsync(layout, cancellationToken);
            return null; // Its own archive begins when it gets a cluster ID.
        }

        if (layout.ArchiveDestination is not null && cluster.Status.Archive is null)
        {
            // Write status.archive before creating the pod. If spec.archive is removed later, the status shows that
            // there may still be a pod to delete.
            await SaveAsync(cluster, new KvArchiveStatus(), [], cancellationToken);
            return TimeSpan.FromMilliseconds(50);
        }

        KeptPod kept = await _pods.KeepAsync(layout, cancellationToken);
        if (layout.ArchiveDestination is null)
        {
            await SaveAsync(cluster, status: null, [], cancellationToken);
            return null;
        }

        string? address = kept.Current?.Status?.PodIP;
        ArchiverReport? report =
            string.IsNullOrEmpty(address) ? null : await archivers.AskAsync(address, cancellationToken);
        await _pods.RetirePredecessorAsync(kept, report, cancellationToken);
        if (kept is { Predecessor: not null, Problem: null } && report is { Problem: { } cause, HasWritten: not true })
            kept = kept with { Problem = Assessment.Problem("Behind", $"The archiver reports: {cause}.") };
        var keys = new ArchiveKeys(
            await DestinationState.ReadAsync(client, ArchiverPod.FolderOf(layout), cancellationToken),
            await BackupKeys.ReadAsync(client, @namespace, layout.ArchiveIdentitySecret, cancellationToken));
        TimeSpan? pause = await ReportAsync(layout, kept, report, keys, cancellationToken);
        if (kept is { Current: { } pod, Predecessor: null, Problem: null } && report?.IsWell(cluster) == true)
        {
            _working[ObjectKey.Of(cluster)] = new WorkingArchiver(
                layout.Uid, pod.Status.PodIP, pod.GetAnnotation(Names.TemplateHash), keys, clock.GetUtcNow());
        }

        return pause;
    }

    /// <summary>Ends the archiving of a former source.</summary>
    private async Task StopAsync(ClusterLayout layout, CancellationToken cancellationToken)
    {
        if (layout.Cluster.Status.Archive is null)
            return;
        await _pods.StopAsync(layout, cancellationToken);
        await SaveAsync(layout.Cluster, status: null, [], cancellationToken);
    }

    private bool StillHolds(WorkingArchiver known, ClusterLayout layout)
    {
        V1KvCluster cluster = layout.Cluster;
        bool isReady = StatusWriter.ConditionOf(cluster, ConditionType)?.Status == "True";
        if (layout.Uid != known.ClusterUid || !cluster.IsSettled() || !isReady || layout.ArchiveDestination is null)
            return false;
        if (clock.GetUtcNow() >= defaults.Pace.NextRead(layout.Uid, known.ReadAt, Heartbeat))
            return false;

        // A corrected Secret may be the cure.
        if (StatusWriter.ConditionOf(cluster, ArchiveJobs.ConditionType)?.Status == "False")
            return false;

        // The end of a rollout changes the archiver's settings, but not the spec.
        return ArchiverPod.Build(layout).GetAnnotation(Names.TemplateHash) == known.Template;
    }

    /// <summary>Writes what the archiver reports, and advances the trial restore.</summary>
    private async Task<TimeSpan?> ReportAsync(
        ClusterLayout layout,
        KeptPod kept,
        ArchiverReport? report,
        ArchiveKeys keys,
        CancellationToken cancellationToken)
    {
        V1KvCluster cluster = layout.Cluster;
        ArchiverReport? ofPredecessor = await AskPredecessorAsync(layout, kept, cancellationToken);
        KvArchiveStatus status = Merge(Rebind(cluster, report, keys), keys.Narrow(ofPredecessor ?? report));
        RecordSourceNotice(cluster, status, ofPredecessor ?? report);
        Assessment assessment = Assess(cluster, report, kept.Problem, status.Until);
        if (assessment.IsTrue)
            assessment = Qualify(assessment.Message, status, keys, report?.RetentionStall);
        else if (kept is { Predecessor: { } earlier, Problem: not null })
            assessment = assessment with { Message = $"{assessment.Message} {earlier.Name()} {GoesOn}" };

        bool storesLog = assessment.IsTrue || assessment.Reason is "UpkeepFailing" or "ClocksDiffer";
        bool isUpToDate = storesLog && !keys.AwaitsBase(report);
        bool serves = !layout.IsAsleep && cluster.Status is { Recovery: null, QuorumLostSince: null };
        bool mayTry = isUpToDate && serves && cluster.Spec.Paused != true;
        FolderStep trial = await _jobs.VerifyAsync(layout, status, keys, mayTry, cancellationToken);
        V1Condition? ready = layout.IsAsleep
            ? null
            : StatusWriter.Condition(cluster, ConditionType, assessment.Shorten(), clock.GetUtcNow().UtcDateTime);
        bool wasStalled = StatusWriter.ConditionOf(cluster, ConditionType)?.Reason == RetentionStall.Reason;
        await SaveAsync(cluster, status, [ready, trial.Condition], cancellationToken);
        if (ready?.Reason == RetentionStall.Reason && !wasStalled)
            events.Publish(cluster, isWarning: true, RetentionStall.Reason, ready.Message);
        PublishGap(cluster, status);
        if (trial.Finished is { } job)
            await client.DeleteAsync(job, "Background", cancellationToken);
        bool isHandingOver = kept is { Current: not null, Predecessor: not null, Problem: null };
        bool isStarting = assessment.Reason == "Starting" && !layout.IsAsleep;
        TimeSpan usual = assessment.IsTrue ? defaults.Pace.BetweenPolls(Heartbeat) : Heartbeat;
        TimeSpan pause = isStarting || isHandingOver ? WhileStarting : usual;
        return trial.Recheck < pause ? trial.Recheck : pause;
    }

    /// <summary>While its successor fails, only the earlier archiver knows where the archive ends.</summary>
    private async Task<ArchiverReport?> AskPredecessorAsync(ClusterLayout layout, KeptPod kept, CancellationToken token)
    {
        if (kept is not { Predecessor: { } earlier, Problem: not null })
            return null;
        bool isSameArchive = ArchiverPod.HasDestinationOf(earlier, layout);
        return isSameArchive ? await archivers.AskAsync(earlier.Status.PodIP, token) : null;
    }

    /// <summary>Copies the stored status, without what it says about another destination.</summary>
    private static KvArchiveStatus Rebind(V1KvCluster cluster, ArchiverReport? report, ArchiveKeys keys)
    {
        KvArchiveStatus status = KubernetesJson.Clone(cluster.Status.Archive!);
        status.Destination ??= keys.Target.Place;
        status.ReportedSettings ??= keys.Target.Hash;

        // During a restore, an archiver with earlier settings is not replaced.
        if (cluster.Status.ClusterId is null)
            return status;
        if (status.Destination != keys.Target.Place)
        {
            // UntilRevision stays, because a restore must not go below any revision that the cluster has had.
            (status.From, status.FromRevision, status.Until, status.VerifiedAt) = (null, null, null, null);
            (status.Destination, status.EarlierTimelines, status.OldKeys) = (keys.Target.Place, null, null);
        }

        if (report?.Until is not null)
            status.ReportedSettings = keys.Target.Hash;
        if (report is { Keys: { } periods, Timelines: not null })
            status.OldKeys = keys.FindOld(periods, cluster.Spec.Archive!);
        return status;
    }

    private static Assessment Qualify(string message, KvArchiveStatus status, ArchiveKeys keys, RetentionStall? stall)
    {
        if (status.ReportedSettings != keys.Target.Hash)
        {
            return Assessment.Unknown(
                "Starting", "No archiver has reported since its settings or credentials changed.");
        }

        if (keys.IsMismatch)
        {
            return Assessment.True(
                "Archiving", $"The log is archived, but a restore would fail. {keys.Secret.Mismatch}");
        }

        message += keys.Secret.Describe(status.OldKeys);
        return stall is null
            ? Assessment.True("Archiving", message)
            : Assessment.True(RetentionStall.Reason, $"{stall.Describe()} {message}");
    }

    private KvArchiveStatus Merge(KvArchiveStatus status, ArchiverReport? report)
    {
        if (report is not { Until: { } until })
            return status;

        bool isRecent = (clock.GetUtcNow().UtcDateTime - status.Until)?.Duration() < ReportInterval;
        bool endsAfterStart = status.Until > Ceiling(report.From) && !(status.UntilRevision < report.FromRevision);
        bool isAwaited = report.ReplacedBy is not null && report.UntilRevision != status.UntilRevision;
        if (status.Timeline != report.Timeline || !isRecent || !endsAfterStart || isAwaited)
            (status.Until, status.UntilRevision) = (Floor(until), report.UntilRevision);
        status.Timeline = report.Timeline;
        (status.From, status.FromRevision) =
            StartOf(report.From, report.FromRevision, status.Until, status.UntilRevision);
        KvTimelineStatus[] earlier =
            [.. (report.Timelines ?? []).Where(each => each.Timeline != report.Timeline).TakeLast(TimelinesMax)];
        foreach (KvTimelineStatus each in earlier)
        {
            each.Until = Floor(each.Until ?? until);
            (each.From, each.FromRevision) = StartOf(each.From, each.FromRevision, each.Until, each.UntilRevision);
        }

        status.EarlierTimelines = earlier.Length > 0 ? earlier : null;
        status.GapEndedAt = report.GapEnded is { } gap ? Floor(gap) : status.GapEndedAt;
        return status;
    }

    /// <summary>Times in the status have whole seconds. A range is rounded inward, so that both ends are restorable.
    /// If that leaves no second, only its revisions can be named.</summary>
    private static (DateTime? Time, long? Revision) StartOf(
        DateTime? from, long? fromRevision, DateTime? until, long? untilRevision)
    {
        if (fromRevision > untilRevision)
            return (null, null); // The log has no mark after the first base.
        return (Ceiling(from) <= until ? Ceiling(from) : null, fromRevision);
    }

    private static DateTime Floor(DateTime time) => time.AddTicks(-(time.Ticks % TimeSpan.TicksPerSecond));

    private static DateTime? Ceiling(DateTime? time) => time is { } known ? Floor(known).AddSeconds(1) : null;

    /// <summary>An archiver looks for the mark even before a member has answered it.</summary>
    private void RecordSourceNotice(V1KvCluster cluster, KvArchiveStatus status, ArchiverReport? report)
    {
        bool isOfAnother = report?.ClusterId is { } id && id != cluster.Status.ClusterId;
        if (report?.Replaced is not { } isReplaced || isOfAnother)
            return;
        status.Replaced = isReplaced ? true : null;
        status.ReplacedAt = isReplaced ? status.ReplacedAt ?? clock.GetUtcNow().UtcDateTime : null;
        status.ReplacedBy = report.ReplacedBy;
    }

    private Assessment Assess(V1KvCluster cluster, ArchiverReport? report, Assessment? ofPod, DateTime? until)
    {
        // An idle archiver stores a segment every six intervals.
        TimeSpan limit = TimeSpan.FromSeconds(6 * cluster.Spec.Archive!.IntervalSeconds) + (2 * ReportInterval);
        bool isRecent = clock.GetUtcNow().UtcDateTime - until <= limit;
        string known = until is null ? "Nothing is archived yet." : $"The archive ends at {until:u}.";
        Assessment NotReady(string reason, string cause) => Assessment.False(reason, $"{known} {cause}");

        if (ofPod is not null)
            return NotReady(ofPod.Reason, ofPod.Message);
        V1Condition? before = StatusWriter.ConditionOf(cluster, ConditionType);
        if (report is null && isRecent && before?.Status == "False")
            return Assessment.False(before.Reason, before.Message);
        return report switch
        {
            { Until: null, Problem: { } cause } => NotReady("Behind", $"The archiver reports: {cause}"),
            { Until: null } => NotReady("Starting", "The archiver reads the archive, or takes a snapshot."),
            null when until is null => NotReady("Starting", "The archiver has not answered on port 2381."),
            null when !isRecent => NotReady("Behind", "The archiver does not answer on port 2381."),
            { } when report.ClusterId != cluster.Status?.ClusterId =>
                NotReady("Starting", "The cluster is being restored."),
            { Problem: { } cause } when !isRecent => NotReady("Behind", $"The archiver reports: {cause}"),
            { ClockProblem: { } cause } => NotReady("ClocksDiffer", $"Correct the clocks: {cause}."),
            { } when until > clock.GetUtcNow().UtcDateTime + UsualReportInterval =>
                NotReady("ClocksDiffer", "That is in the future by the operator's clock."),
            { } when !isRecent => NotReady("Behind", "The archiver is catching up, or waits for an answer."),
            { UpkeepProblem: { } cause } =>
                Assessment.False("UpkeepFailing", $"The log is archived, but snapshots or retention fail: {cause}"),
            { Problem: { } cause } => Assessment.True("Archiving", $"{Restorable} The archiver reports: {cause}"),
            _ => Assessment.True("Archiving", Restorable),
        };
    }

    private void PublishGap(V1KvCluster cluster, KvArchiveStatus status)
    {
        KvArchiveStatus? before = cluster.Status?.Archive;
        if (status.GapEndedAt != before?.GapEndedAt)
        {
            events.Publish(cluster, isWarning: true, "ArchiveGap",
                $"Some log was never archived, or the cluster has lost its data. " +
                $"Timeline {status.Timeline} begins at {status.GapEndedAt:u}.");
        }
        else if (before is not null && HasLostItsBeginning(before, status, cluster.Spec.Archive?.KeepFor))
        {
            events.Publish(cluster, isWarning: true, "ArchiveGap",
                $"The archive began at {before.From:u}, but now begins at {BeginningOf(status):u}. Files or their " +
                "private key are gone. Check the destination, and the snapshots there too.");
        }
    }

    /// <summary>Retention keeps a base from before its period, so it never moves the beginning into that.</summary>
    private bool HasLostItsBeginning(KvArchiveStatus before, KvArchiveStatus status, string? keepFor)
    {
        bool hasMoved = (before.Destination, before.Timeline) == (status.Destination, status.Timeline) &&
            BeginningOf(status) > before.From;
        TimeSpan? reach = clock.GetUtcNow().UtcDateTime - BeginningOf(status);
        return hasMoved && reach + UsualReportInterval < DurationText.Parse(keepFor); // Clocks may differ a little.
    }

    // A range that is empty, or shorter than a second, has only its end.
    private static DateTime? BeginningOf(KvArchiveStatus status) => status.From ?? status.Until;

    private Task SaveAsync(
        V1KvCluster cluster, KvArchiveStatus? status, V1Condition?[] own, CancellationToken cancellationToken) =>
        StatusWriter.SaveAsync(
            client,
            cluster,
            whole => whole.Archive = status,
            condition => condition.Type is ConditionType or ArchiveJobs.ConditionType,
            own,
            cancellationToken);

    /// <summary>What a full pass has read about an archiver that works.</summary>
    private sealed record WorkingArchiver(
        string ClusterUid, string Address, string? Template, ArchiveKeys Keys, DateTimeOffset ReadAt);
}
