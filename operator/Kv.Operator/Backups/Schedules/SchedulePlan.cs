using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Configuration.Times;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Backups.Schedules;

/// <summary>The next steps of a snapshot schedule, computed from the schedule's status and the existing snapshots.
/// </summary>
/// <param name="Status">The schedule's status to save. Its field Current names the snapshot that must exist.</param>
/// <param name="Backup">Whether a recent backup exists.</param>
/// <param name="Condition">The condition BackupReady, which reports the assessment of the backup.</param>
/// <param name="Misplaced">The pending snapshots whose destination is no longer the spec's. They are deleted, because
/// they would block later runs.</param>
/// <param name="Expired">The snapshots to delete, unless a restore is using them.</param>
/// <param name="Due">When the next run is due or the newest snapshot becomes too old, whichever is earlier; null if
/// neither will happen.</param>
internal sealed record SchedulePlan(
    KvScheduleStatus Status,
    Assessment Backup,
    V1Condition Condition,
    IReadOnlyList<V1KvSnapshot> Misplaced,
    IReadOnlyList<V1KvSnapshot> Expired,
    DateTimeOffset? Due)
{
    public const string ConditionType = DestinationConditions.BackupReady;


    private static readonly TimeSpan BetweenRunsMin = TimeSpan.FromMinutes(1);

    /// <summary>Decides which snapshot of a cluster's schedule is due and which snapshots are to be deleted, without
    /// making any request.</summary>
    /// <param name="cluster">A cluster with a snapshot schedule.</param>
    /// <param name="found">The cluster's existing KvSnapshots.</param>
    /// <param name="target">The schedule's destination, with the result of the test of its permissions.</param>
    /// <param name="keys">The keys with which a restore could decrypt the snapshots.</param>
    public static SchedulePlan Make(
        V1KvCluster cluster, ClusterSnapshots found, DestinationState target, BackupKeys keys, DateTimeOffset now)
    {
        SnapshotScheduleSpec spec = cluster.Spec.Snapshots!;
        KvScheduleStatus status = KubernetesJson.Clone(cluster.Status?.Snapshots ?? new KvScheduleStatus());
        var condition = new BackupCondition(cluster, target, keys, now);
        (CronSchedule? cron, string? problem) = ChooseSchedule(spec, status);
        if (cron is null)
        {
            var invalid = Assessment.False(Reasons.InvalidSchedule, problem!);
            return new SchedulePlan(status, invalid, condition.ToCondition(invalid), [], [], Due: null);
        }

        // Note what has become of the earlier runs.
        V1KvSnapshot[] snapshots = found.Scheduled;
        status.Since ??= now.UtcDateTime;

        // Current is the name of the snapshot that the schedule is taking, or must create next.
        status.Current = CurrentOf(status, found, spec.Destination);
        status.LastSuccess = new[] { status.LastSuccess, BackupCondition.NewestOf(snapshots) }.Max();

        // Start a run if one is due.
        bool isActive = spec.Suspend != true && !IsHibernated(cluster) && !ClusterLayout.IsStandbyCluster(cluster);
        bool mayStart = isActive && status.Current is null && snapshots.All(SnapshotReport.IsOver);
        Start(cluster, cron, status, mayStart, now);
        DateTimeOffset? retryAt = null;
        if (mayStart && status.Current is null)
        {
            retryAt = StartUnscheduled(cluster, snapshots, target, status, now);
        }
        else if (mayStart)
        {
            status.LastRunSettings = target.Hash;
            status.Retries = null;
        }

        DateTimeOffset? nextRun = isActive ? new[] { cron.Next(now), retryAt }.Min() : null;
        status.NextRun = nextRun?.UtcDateTime;
        status.OldKeys = found.FindOldKeys(spec, keys, isActive ? RunsAfter(cron, now) : []);

        // Assess the backups. Without a snapshot, their age counts from the start of the schedule or the last restore.
        DateTime? newest = BackupCondition.NewestOf(snapshots, status.RestoredAt);
        DateTimeOffset? staleAt = StaleAt(cron, newest ?? new[] { status.Since, status.RestoredAt }.Max()!.Value);
        Assessment backup = condition.Assess(snapshots, status, staleAt);
        if (problem is not null)
            backup = Assessment.False(Reasons.InvalidSchedule, $"{problem} {backup.Message}");

        // Select the snapshots to delete.
        IEnumerable<V1KvSnapshot> misplaced = snapshots.Where(each =>
            each.DeletionTimestamp() is null && SnapshotReport.HasOutdatedDestination(each, spec.Destination));
        IEnumerable<V1KvSnapshot> expired = Retention.Expired(snapshots, spec.Retention, now)
            .Concat(Retention.Expired(found.Upgrades, spec.Retention, now));
        DateTimeOffset? due = new[] { nextRun, staleAt }.Where(each => each > now).Min();
        return new SchedulePlan(status, backup, condition.ToCondition(backup), [.. misplaced], [.. expired], due);
    }

    public static bool IsHibernated(V1KvCluster cluster) =>
        cluster.Spec.Hibernated == true || cluster.Status?.Hibernation is not null;

    /// <summary>Whether a snapshot, or the original of a copy, was taken because of a restore or a change of the
    /// settings. The restore or the change may have been a mistake, so such a snapshot pushes no earlier backup out of
    /// retention.</summary>
    public static bool IsExtraRun(V1KvSnapshot snapshot) =>
        RunNames.KindOf(snapshot) is RunKind.AfterChange or RunKind.AfterRestore;

    /// <summary>Chooses the cron expression that is in force. If the spec's expression is valid, it is saved in the
    /// status. Otherwise the last valid expression from the status stays in force.</summary>
    /// <returns>The expression, which is null if the schedule cannot run, and the problem of the spec, which is null if
    /// the spec is valid.</returns>
    private static (CronSchedule? Cron, string? Problem) ChooseSchedule(
        SnapshotScheduleSpec spec, KvScheduleStatus status)
    {
        string?[] durations = [spec.Deadline, spec.Retention?.KeepFor];
        string? invalid = durations.FirstOrDefault(text => text is not null && DurationText.Parse(text) is null);
        if (invalid is not null)
            return (null, $"'{invalid}' is not a duration such as 90m, 12h or 30d");

        (CronSchedule? cron, string? problem) = Parse(spec.Schedule, spec.TimeZone);
        if (problem is null)
        {
            status.Schedule = spec.Schedule;
            status.TimeZone = spec.TimeZone;
            return (cron, null);
        }

        if (status.Schedule is { } last && Parse(last, status.TimeZone).Cron is { } kept)
            return (kept, $"{problem.TrimEnd('.')}. The schedule stays '{last}' in {status.TimeZone ?? "UTC"}.");
        return (null, problem);
    }

    /// <summary>Parses a cron expression, and returns either the schedule or the message that says why it is
    /// invalid.</summary>
    private static (CronSchedule? Cron, string? Problem) Parse(string schedule, string? timeZone)
    {
        try
        {
            return (CronSchedule.Parse(schedule, timeZone), null);
        }
        catch (FormatException exception)
        {
            return (null, exception.Message);
        }
    }

    /// <summary>Records in the schedule's status that a snapshot is to be taken outside the cron expression, if the
    /// last snapshot has failed, or if the destination's settings have changed since the newest snapshot.</summary>
    /// <returns>The time of such a run if it is needed but not due yet; otherwise null.</returns>
    private static DateTimeOffset? StartUnscheduled(
        V1KvCluster cluster,
        V1KvSnapshot[] snapshots,
        DestinationState target,
        KvScheduleStatus status,
        DateTimeOffset now)
    {
        V1KvSnapshot? failed = BackupCondition.FindFailure(snapshots);
        bool isNewestOutdated = BackupCondition.FindNewest(snapshots) is { } newest && IsOutdated(newest, target);
        if (failed is null && !isNewestOutdated)
            return null;

        // A run starts at once only after a change of the settings. With the same settings it waits, even after a run
        // that has succeeded, so that runs cannot follow each other without a pause.
        bool haveSettingsChanged = status.LastRunSettings != target.Hash;
        int retries = status.Retries ?? 0;
        DateTime due = failed is null
            ? (status.LastRun ?? DateTime.UnixEpoch) + BetweenRunsMin
            : target.RetryTimeOf(failed, retries);
        if (!haveSettingsChanged && Utc(due) > now)
            return Utc(due);

        int number = (status.UnscheduledRuns ?? 0) + 1;
        RunKind kind = failed is null || IsExtraRun(failed) ? RunKind.AfterChange : RunKind.Retry;
        status.UnscheduledRuns = number;
        status.Current = RunNames.OfIrregularRun(cluster, now, kind, number);
        status.LastRun = now.UtcDateTime;
        status.LastRunSettings = target.Hash;
        status.Retries = haveSettingsChanged ? null : retries + 1;
        return null;
    }

    /// <summary>Whether a new snapshot is needed because the newest snapshot was written with other settings or
    /// credentials.</summary>
    private static bool IsOutdated(V1KvSnapshot newest, DestinationState target)
    {
        if (target.HasWritten(newest))
            return false;

        // Credentials may be renewed every few minutes. So between two regular runs only their first change gets a
        // snapshot, and after later changes it is enough that the access test passes. That is also enough for a
        // snapshot of an earlier operator, which has no hash of its settings.
        bool isAccessTestEnough = IsExtraRun(newest) || newest.Status.AccessHash is null;
        return !(isAccessTestEnough && target.MayReach(newest));
    }

    /// <summary>Records in the schedule's status the name of the snapshot that is due, if there is one. After a restore
    /// of the cluster, an extra snapshot comes before any that the cron expression asks for.</summary>
    /// <param name="mayStart">Whether the schedule is active and has no unfinished snapshot.</param>
    private static void Start(
        V1KvCluster cluster, CronSchedule cron, KvScheduleStatus status, bool mayStart, DateTimeOffset now)
    {
        // LastRestoreRun is the number of the last restore that has had its extra snapshot.
        if (cluster.Status?.LastRecovery is { Restored: true, Number: { } number } restore &&
            number != status.LastRestoreRun)
        {
            DateTime ended = restore.EndedAt ?? now.UtcDateTime;
            status.RestoredAt = ended;
            if (!mayStart)
                return;
            status.LastRestoreRun = number;
            status.Current = RunNames.OfIrregularRun(cluster, Utc(ended), RunKind.AfterRestore, number);
        }
        else if (mayStart && DueAt(cluster.Spec.Snapshots!, cron, status, now) is { } due)
        {
            status.LastRun = due.UtcDateTime;
            status.Current = RunNames.OfRegularRun(cluster, due);
        }
    }

    /// <summary>Returns the name of the current run's snapshot; null once that run is over. The run goes on while its
    /// snapshot has yet to be created, and while the snapshot has an outdated destination, because it is then deleted
    /// and created again. A manual snapshot that has taken the name also ends the run, because the schedule would
    /// otherwise wait forever.</summary>
    private static string? CurrentOf(KvScheduleStatus before, ClusterSnapshots found, SnapshotDestination destination)
    {
        if (before.Current is not { } name || found.ForeignNames.Contains(name))
            return null;
        V1KvSnapshot? current = found.All.FirstOrDefault(each => each.Name() == name);
        if (current is null || SnapshotReport.HasOutdatedDestination(current, destination))
            return name;
        return SnapshotReport.IsOver(current) || current.DeletionTimestamp() is not null ? null : name;
    }

    /// <summary>Returns the latest time of the cron expression since the last run; null if no run is due. If several
    /// runs were missed, only one is made up for.</summary>
    private static DateTimeOffset? DueAt(
        SnapshotScheduleSpec spec, CronSchedule cron, KvScheduleStatus status, DateTimeOffset now)
    {
        if (spec.Immediate == true && status.LastRun is null)
            return now;
        return cron.LastWithin(Utc(status.LastRun ?? status.Since!.Value), now);
    }

    /// <summary>Returns when the newest snapshot becomes too old, which is when the second scheduled run after that
    /// snapshot is due.</summary>
    private static DateTimeOffset? StaleAt(CronSchedule cron, DateTime newest) =>
        cron.Next(Utc(newest)) is { } first ? cron.Next(first) : null;

    private static IEnumerable<DateTime> RunsAfter(CronSchedule cron, DateTimeOffset time)
    {
        for (DateTimeOffset? run = cron.Next(time); run is not null; run = cron.Next(run.Value))
            yield return run.Value.UtcDateTime;
    }

    private static DateTimeOffset Utc(DateTime time) => new(DateTime.SpecifyKind(time, DateTimeKind.Utc));
}
