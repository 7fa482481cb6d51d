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

/// <summary>Runs a cluster's archiver, the pod that continuously copies the cluster's log into a backup called the
/// archive. It also runs the trial restores that check the archive, and reports the range of time to which the cluster
/// can be restored. An archive consists of timelines, each of which is an unbroken run of the log. This reconciler
/// never deletes anything in the archive, not even when the archive is turned off.</summary>
/// <remarks>The archiver has no access to the Kubernetes API, so the operator polls its /status. The restorable range
/// in that <see cref="ArchiverReport"/> is stored in status.archive, and stays there while the archiver does not
/// answer. A short restart of the archiver therefore raises no alert: the condition ArchiveReady turns false only once
/// the end of the range is too old.</remarks>
public sealed class ArchiveReconciler(
    IKubernetesClient client,
    IArchiverClient archivers,
    ISnapshotEvents events,
    OperatorDefaults defaults,
    TimeProvider clock)
{
    public const string ConditionType = ConditionTypes.ArchiveReady;

    private const string Restorable = "The cluster can be restored to any moment that status.archive shows.";
    private const string PredecessorContinues =
        "is the previous archiver, and keeps running with the old settings and the old retention.";
    private const int TimelinesMax = 16;

    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan WhileStarting = TimeSpan.FromSeconds(2);

    /// <summary>The shortest interval at which status.archive.until, the latest time to which the cluster can be
    /// restored, normally advances. It advances no more often, because each advance is a write to the Kubernetes
    /// API.</summary>
    private static readonly TimeSpan UsualReportInterval = TimeSpan.FromSeconds(30);

    private readonly ArchiverKeeper _pods = new(client, clock);
    private readonly ArchiveJobs _jobs = new(client, clock);
    private readonly ConcurrentDictionary<ObjectKey, WorkingArchiver> _working = new();

    private TimeSpan ReportInterval => defaults.Pace.BetweenReports(UsualReportInterval);

    public void Forget(V1KvCluster cluster) => _working.TryRemove(ObjectKey.Of(cluster), out _);

    /// <summary>Polls a cluster's archiver without reading from the API server. If the last full pass
    /// (<see cref="ReconcileAsync"/>) found a working archiver, this method only asks that archiver for its report, and
    /// takes everything else from the cache and from that full pass. If anything has changed or is wrong, a full pass
    /// runs instead.</summary>
    /// <returns>The requeue delay; null for no requeue.</returns>
    public async Task<TimeSpan?> PollAsync(V1KvCluster cached, CancellationToken cancellationToken)
    {
        var layout = new ClusterLayout(cached, defaults);
        if (_working.TryGetValue(ObjectKey.Of(cached), out WorkingArchiver? known) && IsStillValid(known, layout))
        {
            ArchiverReport? report = await archivers.AskAsync(known.Address, cancellationToken);
            if (report?.IsWell(cached) == true)
                return await ReportAsync(layout, new KeptPod(), report, known.Keys, cancellationToken);
        }

        return await ReconcileAsync(layout.Namespace, layout.Name, cancellationToken);
    }

    /// <summary>Runs a full pass over a cluster's archive. The pass creates, replaces or stops the archiver, asks it
    /// for its report, and saves the restorable range in the cluster's status. A healthy archiver is remembered, so
    /// that later polls need not read from the API server.</summary>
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
            return null; // A standby's own archive begins only when a promotion gives it a cluster ID.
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

        // The predecessor runs until the new archiver has written. If the new one reports a problem before its first
        // write, the handover is stuck.
        bool isHandingOver = kept is { Predecessor: not null, Problem: null };
        if (isHandingOver && report is { Problem: { } cause, HasWritten: not true })
            kept = kept with { Problem = Assessment.Problem(Reasons.Behind, $"The archiver reports: {cause}.") };
        var keys = new ArchiveKeys(
            await DestinationState.ReadAsync(client, ArchiverPod.FolderOf(layout), cancellationToken),
            await BackupKeys.ReadAsync(client, @namespace, layout.ArchiveIdentitySecret, cancellationToken));
        TimeSpan? pause = await ReportAsync(layout, kept, report, keys, cancellationToken);

        // _working holds the archivers that PollAsync may ask without another full pass.
        if (kept is { Current: { } pod, Predecessor: null, Problem: null } && report?.IsWell(cluster) == true)
        {
            _working[ObjectKey.Of(cluster)] = new WorkingArchiver(
                layout.Uid, pod.Status.PodIP, pod.GetAnnotation(Names.TemplateHash), keys, clock.GetUtcNow());
        }

        return pause;
    }

    /// <summary>Stops the archiver pod and clears status.archive, for a cluster that archived its own log before it
    /// became the standby of a cluster at another site.</summary>
    private async Task StopAsync(ClusterLayout layout, CancellationToken cancellationToken)
    {
        if (layout.Cluster.Status.Archive is null)
            return;
        await _pods.StopAsync(layout, cancellationToken);
        await SaveAsync(layout.Cluster, status: null, [], cancellationToken);
    }

    /// <summary>Whether a poll may reuse the address and the encryption keys of the archiver, which the last full pass
    /// has read from the API server. If the result is false, a full pass must read them again.</summary>
    private bool IsStillValid(WorkingArchiver known, ClusterLayout layout)
    {
        V1KvCluster cluster = layout.Cluster;
        bool isReady = StoredArchive.Read(cluster).Health == ArchiveHealth.Ready;
        if (layout.Uid != known.ClusterUid || !cluster.IsSettled() || !isReady || layout.ArchiveDestination is null)
            return false;
        if (clock.GetUtcNow() >= defaults.Pace.NextRead(layout.Uid, known.ReadAt, Heartbeat))
            return false;

        // After a failed trial restore, each pass reads the Secrets again, because the user may have corrected one.
        if (StoredTrialRestore.Read(cluster).Outcome == TrialOutcome.Failed)
            return false;

        // The pod's template is compared too, because the end of a rollout changes the archiver's settings without
        // changing the cluster's spec.
        return ArchiverPod.Build(layout).GetAnnotation(Names.TemplateHash) == known.Template;
    }

    /// <summary>Writes the report of the archiver into the cluster's status. Also starts or follows the trial restore.
    /// </summary>
    /// <param name="kept">The archiver's pods: the current one, and its predecessor with earlier settings.</param>
    /// <param name="report">The current archiver's report; null if it has not answered.</param>
    /// <returns>The requeue delay.</returns>
    private async Task<TimeSpan?> ReportAsync(
        ClusterLayout layout,
        KeptPod kept,
        ArchiverReport? report,
        ArchiveKeys keys,
        CancellationToken cancellationToken)
    {
        V1KvCluster cluster = layout.Cluster;

        // 1. Work out which range can be restored, and whether the archive is ready.
        ArchiverReport? predecessorReport = await AskPredecessorAsync(layout, kept, cancellationToken);
        ArchiverReport? writerReport = predecessorReport ?? report;
        KvArchiveStatus status = CopyStoredStatus(cluster, report, keys);
        status = ApplyReportedRange(status, keys.Narrow(writerReport));
        RecordSourceNotice(cluster, status, writerReport);
        RecordPast(status, writerReport);
        Assessment assessment = Assess(cluster, report, kept.Problem, status.Until);
        if (assessment.IsTrue)
            assessment = RefineReady(assessment.Message, status, keys, report?.RetentionStall);
        else if (kept is { Predecessor: { } earlier, Problem: not null })
            assessment = assessment with { Message = $"{assessment.Message} {earlier.Name()} {PredecessorContinues}" };

        // 2. Start or follow the trial restore, which compares the archive with the running cluster.
        bool storesLog = assessment.IsTrue || assessment.Reason is "UpkeepFailing" or "ClocksDiffer";
        bool isUpToDate = storesLog && !keys.AwaitsBase(report);
        bool isServing = !layout.IsAsleep && cluster.Status is { Recovery: null, QuorumLostSince: null };
        bool mayRunTrial = isUpToDate && isServing && cluster.Spec.Paused != true;
        FolderStep trial = await _jobs.VerifyAsync(layout, status, keys, mayRunTrial, cancellationToken);

        // 3. Save the status. Events and the deletion of a finished Job follow only once the status is stored.
        V1Condition? ready = layout.IsAsleep
            ? null
            : StatusWriter.Condition(cluster, ConditionType, assessment.Shorten(), clock.GetUtcNow().UtcDateTime);
        bool wasStalled = StoredArchive.Read(cluster).IsRetentionStalled;
        await SaveAsync(cluster, status, [ready, trial.Condition], cancellationToken);
        if (ready?.Reason == RetentionStall.Reason && !wasStalled)
            events.Publish(cluster, isWarning: true, RetentionStall.Reason, ready.Message);
        PublishGap(cluster, status);
        if (trial.Finished is { } job)
            await client.DeleteAsync(job, "Background", cancellationToken);

        TimeSpan pause = PollDelayOf(layout, kept, assessment);
        return trial.Recheck < pause ? trial.Recheck : pause;
    }

    /// <summary>Returns how long to wait before polling the archiver again. The delay is short while an archiver
    /// starts, or takes over from an archiver with earlier settings.</summary>
    private TimeSpan PollDelayOf(ClusterLayout layout, KeptPod kept, Assessment assessment)
    {
        bool isHandingOver = kept is { Current: not null, Predecessor: not null, Problem: null };
        bool hasMembers = !layout.IsAsleep && layout.Cluster.Status.ClusterId is not null;
        bool isStarting = assessment.Reason == Reasons.Starting && hasMembers;
        bool isWaking = layout.Cluster.Status.Hibernation?.Step == nameof(HibernationStep.Waking);
        if (isStarting || isHandingOver || isWaking)
            return WhileStarting;
        return assessment.IsTrue ? defaults.Pace.BetweenPolls(Heartbeat) : Heartbeat;
    }

    /// <summary>Asks the archiver with the old settings for its report while the archiver with the new settings has a
    /// problem, because only the old archiver then knows where the archive ends.</summary>
    /// <returns>Null if there is no such old archiver, if it may write to another archive, or if it does not
    /// answer.</returns>
    private async Task<ArchiverReport?> AskPredecessorAsync(ClusterLayout layout, KeptPod kept, CancellationToken token)
    {
        if (kept is not { Predecessor: { } earlier, Problem: not null })
            return null;
        bool isSameArchive = ArchiverPod.HasDestinationOf(earlier, layout);
        return isSameArchive ? await archivers.AskAsync(earlier.Status.PodIP, token) : null;
    }

    /// <summary>Returns a copy of the stored status.archive, adjusted to the present settings. If the destination has
    /// changed, the copy drops the facts about the earlier destination.</summary>
    /// <param name="report">The report of the pod that writes the backup; null if that pod has not answered.</param>
    private static KvArchiveStatus CopyStoredStatus(V1KvCluster cluster, ArchiverReport? report, ArchiveKeys keys)
    {
        KvArchiveStatus status = KubernetesJson.Clone(cluster.Status.Archive!);

        // Place is the description of the destination's folder. Hash covers its settings, credentials and public keys,
        // and ReportedSettings is the hash with which an archiver has last reported.
        status.Destination ??= keys.Target.Place;
        status.ReportedSettings ??= keys.Target.Hash;

        // The cluster has no ID during a restore. The operator does not replace an archiver that has earlier settings
        // during that time, so the archiver's report says nothing about the present settings.
        if (cluster.Status.ClusterId is null)
            return status;
        if (status.Destination != keys.Target.Place)
        {
            // UntilRevision is kept although the destination has changed, because a restore must begin above every
            // revision that the cluster has had.
            (status.From, status.FromRevision, status.Until, status.VerifiedAt) = (null, null, null, null);
            (status.Destination, status.EarlierTimelines, status.OldKeys) = (keys.Target.Place, null, null);
        }

        if (report?.Until is not null)
            status.ReportedSettings = keys.Target.Hash;
        if (report is { Keys: { } periods, Timelines: not null })
            status.OldKeys = keys.FindOld(periods, cluster.Spec.Archive!);
        return status;
    }

    /// <summary>Refines the condition ArchiveReady for an archive that is up to date. The result also says if no
    /// archiver has reported with the present settings, if a restore would lack the private key, or if retention cannot
    /// delete old files.</summary>
    /// <param name="message">The condition's message so far.</param>
    private static Assessment RefineReady(
        string message, KvArchiveStatus status, ArchiveKeys keys, RetentionStall? stall)
    {
        if (status.ReportedSettings != keys.Target.Hash)
        {
            return Assessment.Unknown(
                Reasons.Starting, "No archiver has reported since its settings or credentials changed.");
        }

        if (keys.IsMismatch)
        {
            return Assessment.True(
                Reasons.IdentityMismatch, $"The log is archived, but a restore would fail. {keys.Secret.Mismatch}");
        }

        message += keys.Secret.Describe(status.OldKeys);
        return stall is null
            ? Assessment.True(Reasons.Archiving, message)
            : Assessment.True(RetentionStall.Reason, $"{stall.Describe()} {message}");
    }

    /// <summary>Copies the range of time to which the cluster can be restored from the report of the archiver into the
    /// status, and returns that status. The ranges of earlier timelines are copied too. Without a reported range, the
    /// status stays as it is.</summary>
    private KvArchiveStatus ApplyReportedRange(KvArchiveStatus status, ArchiverReport? report)
    {
        if (report is not { Until: { } until })
            return status;

        // The stored end normally advances only once per ReportInterval, to limit the writes to the Kubernetes API. It
        // advances at once if the old value would be wrong. It also does so if a promoted standby has replaced this
        // cluster, because this cluster stops only when the status shows that its last writes are archived.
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

    /// <summary>Returns the start of a restorable range as the status shows it. Times in the status have whole seconds,
    /// so the start is rounded up and the end is rounded down, which keeps both restorable. If the rounded start is
    /// after the end, the time is null and only the revision names the start.</summary>
    private static (DateTime? Time, long? Revision) StartOf(
        DateTime? from, long? fromRevision, DateTime? until, long? untilRevision)
    {
        // The range is empty until the archived log has a time mark (a record of when an entry was applied) after the
        // snapshot with which the archive begins.
        if (fromRevision > untilRevision)
            return (null, null);
        return (Ceiling(from) <= until ? Ceiling(from) : null, fromRevision);
    }

    private static DateTime Floor(DateTime time) => time.AddTicks(-(time.Ticks % TimeSpan.TicksPerSecond));

    private static DateTime? Ceiling(DateTime? time) => time is { } known ? Floor(known).AddSeconds(1) : null;

    /// <summary>Records in the status whether the archiver has found a source notice. A report without a cluster ID
    /// counts too, because an archiver looks for the notice even before a member has answered it.</summary>
    private void RecordSourceNotice(V1KvCluster cluster, KvArchiveStatus status, ArchiverReport? report)
    {
        // A mark can appear while no archiver runs, so a cluster that wakes must look again.
        bool isAsleep = cluster.Status.Hibernation?.Step == nameof(HibernationStep.Asleep);
        if (isAsleep && report is null && status.Replaced == false)
            status.Replaced = null;
        bool isOfAnother = report?.ClusterId is { } id && id != cluster.Status.ClusterId;
        if (report?.Replaced is not { } isReplaced || isOfAnother)
            return;
        status.Replaced = isReplaced;
        status.ReplacedAt = isReplaced ? status.ReplacedAt ?? clock.GetUtcNow().UtcDateTime : null;

        // An archiver that has restarted may need a running member to confirm the successor again, but the members of a
        // replaced cluster are stopped. So a known successor stays for as long as the archive holds a notice.
        status.ReplacedBy = isReplaced ? report.ReplacedBy ?? status.ReplacedBy : null;
    }

    /// <summary>Records in the status what the archive says about the clusters that came before this one.</summary>
    private static void RecordPast(KvArchiveStatus status, ArchiverReport? report)
    {
        // The archiver knows the past only once it has opened its timeline and has listed the archive.
        if (report is not { Timeline: not null, Timelines: not null })
            return;
        status.EarlierLife = report.EarlierLife is not { } earlier ? null : new KvTimelineStatus
        {
            Timeline = earlier.Timeline,
            ClusterId = earlier.ClusterId,
            Until = earlier.Until is { } until ? Floor(until) : null,
            UntilRevision = earlier.UntilRevision,
        };

        // The promotion stays in the status after retention has deleted the timeline that recorded it, because the
        // replaced cluster's archive may still have the moments before it.
        if (report.Promotion is { } promotion)
        {
            status.TakenOverFrom = new KvPredecessorStatus
            {
                ClusterId = promotion.ClusterId,
                Archive = promotion.Url,
                Timeline = promotion.Timeline,
                Revision = promotion.Revision,
            };
        }
    }

    /// <summary>Assesses whether the archive of the cluster's log keeps up with the cluster, for the condition
    /// ArchiveReady.</summary>
    /// <param name="report">The archiver's report; null if no archiver has answered.</param>
    /// <param name="podProblem">Why no archiver runs with the present settings; null if no such problem is
    /// known.</param>
    /// <param name="until">The end of the restorable range; null if nothing is archived yet.</param>
    private Assessment Assess(V1KvCluster cluster, ArchiverReport? report, Assessment? podProblem, DateTime? until)
    {
        // The archiver of an idle cluster stores a log segment only once in six times spec.archive.intervalSeconds. So
        // the archive's end may be that old, plus the delay with which the status follows.
        TimeSpan limit = TimeSpan.FromSeconds(6 * cluster.Spec.Archive!.IntervalSeconds) + (2 * ReportInterval);
        bool isRecent = clock.GetUtcNow().UtcDateTime - until <= limit;
        string known = until is null ? "Nothing is archived yet." : $"The archive ends at {until:u}.";
        Assessment NotReady(string reason, string cause) => Assessment.False(reason, $"{known} {cause}");

        if (podProblem is not null)
            return NotReady(podProblem.Reason, podProblem.Message);

        // An archiver that stops answering must not clear a problem that was already reported.
        if (report is null && isRecent && StoredArchive.Read(cluster).Problem is { } reported)
            return reported;
        return report switch
        {
            { Until: null, Problem: { } cause } => NotReady(Reasons.Behind, $"The archiver reports: {cause}"),
            { Until: null } => NotReady(
                Reasons.Starting,
                "The archiver is starting: it is reading the existing archive, or taking a snapshot."),
            null when until is null && cluster.Status?.ClusterId is null =>
                NotReady(Reasons.Starting, "The archiver starts once the cluster has formed."),
            null when until is null => NotReady(Reasons.Starting, "The archiver has not answered on port 2381."),
            null when !isRecent => NotReady(
                Reasons.Behind,
                "The archiver does not answer on port 2381. Check its pod's log, and the NetworkPolicies."),
            { } when report.ClusterId != cluster.Status?.ClusterId =>
                NotReady(Reasons.Starting, "The cluster is being restored."),
            { Problem: { } cause } when !isRecent => NotReady(Reasons.Behind, $"The archiver reports: {cause}"),
            { ClockProblem: { } cause } => NotReady("ClocksDiffer", $"Correct the clocks: {cause}."),
            { } when until > clock.GetUtcNow().UtcDateTime + UsualReportInterval =>
                NotReady(
                    "ClocksDiffer",
                    "That time is in the future by the operator's clock. Correct the clocks of the Kubernetes nodes."),
            { } when !isRecent => NotReady(
                Reasons.Behind,
                "The archiver is catching up, or is waiting for a member or the destination to answer. If this " +
                "lasts, read the log of the archiver's pod."),
            { UpkeepProblem: { } cause } =>
                Assessment.False("UpkeepFailing", $"The archive's snapshots or its retention fail: {cause}"),
            { Problem: { } cause } => Assessment.True(Reasons.Archiving, $"{Restorable} The archiver reports: {cause}"),
            _ => Assessment.True(Reasons.Archiving, Restorable),
        };
    }

    /// <summary>Publishes a warning event if the archive of the cluster's log has a new gap, or has lost files at its
    /// beginning. The cluster cannot be restored to the affected times.</summary>
    private void PublishGap(V1KvCluster cluster, KvArchiveStatus status)
    {
        KvArchiveStatus? before = cluster.Status?.Archive;
        if (status.GapEndedAt != before?.GapEndedAt)
        {
            events.Publish(cluster, isWarning: true, "ArchiveGap",
                "The archive has a gap, because some writes were never archived or the cluster has lost its data. " +
                $"Moments in the gap cannot be restored. Timeline {status.Timeline} begins at {status.GapEndedAt:u}.");
        }
        else if (before is not null && HasLostItsBeginning(before, status, cluster.Spec.Archive?.KeepFor))
        {
            events.Publish(cluster, isWarning: true, "ArchiveGap",
                $"The archive began at {before.From:u}, but now begins at {BeginningOf(status):u}. Files or their " +
                "private key are gone. Check the destination, and the snapshots there too.");
        }
    }

    /// <summary>Whether the archive's beginning has moved later than retention can explain, which means that files or
    /// their key are lost. Retention keeps a base snapshot from before the period <paramref name="keepFor"/>, so it
    /// never moves the beginning into that period.</summary>
    private bool HasLostItsBeginning(KvArchiveStatus before, KvArchiveStatus status, string? keepFor)
    {
        bool hasMoved = (before.Destination, before.Timeline) == (status.Destination, status.Timeline) &&
            BeginningOf(status) > before.From;
        TimeSpan? restorableAge = clock.GetUtcNow().UtcDateTime - BeginningOf(status);

        // The added interval is a tolerance, because the clocks of the operator and the archiver may differ a little.
        return hasMoved && restorableAge + UsualReportInterval < DurationText.Parse(keepFor);
    }

    /// <summary>Returns the earliest time to which the cluster can be restored from its archive. A range that is empty
    /// or shorter than a second has no start in the status, so its end is used.</summary>
    private static DateTime? BeginningOf(KvArchiveStatus status) => status.From ?? status.Until;

    /// <summary>Saves status.archive together with the conditions ArchiveReady and ArchiveVerified, and leaves the
    /// other conditions in place.</summary>
    /// <param name="status">The state of the cluster's archive; null to remove status.archive.</param>
    private Task SaveAsync(
        V1KvCluster cluster, KvArchiveStatus? status, V1Condition?[] conditions, CancellationToken cancellationToken) =>
        StatusWriter.SaveAsync(
            client,
            cluster,
            whole => whole.Archive = status,
            condition => condition.Type is ConditionType or ArchiveJobs.ConditionType,
            conditions,
            cancellationToken);

    /// <summary>The facts that a full reconcile has read about a working archiver pod. The polls that follow reuse
    /// them, so that they need no request to the API server.</summary>
    /// <param name="Address">The pod's IP address.</param>
    /// <param name="Template">The hash of the pod's settings, which shows when the pod has to be replaced.</param>
    private sealed record WorkingArchiver(
        string ClusterUid, string Address, string? Template, ArchiveKeys Keys, DateTimeOffset ReadAt);
}
