using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Configuration.Times;

namespace Kv.Operator.Backups.Schedules;

/// <summary>The next steps of a snapshot schedule, computed from its status and the existing snapshots.</summary>
/// <param name="Status">The status to save.</param>
/// <param name="Condition">The BackupReady condition.</param>
/// <param name="Misplaced">Pending snapshots with an outdated destination. They are deleted because they would block
/// later runs.</param>
/// <param name="Expired">Snapshots to delete, unless a restore is using them.</param>
/// <param name="Due">When the next run is due, or the last one becomes too old; null if neither will happen.</param>
internal sealed partial record SchedulePlan(
    KvScheduleStatus Status,
    V1Condition Condition,
    IReadOnlyList<V1KvSnapshot> Misplaced,
    IReadOnlyList<V1KvSnapshot> Expired,
    DateTimeOffset? Due)
{
    public const string ConditionType = DestinationConditions.BackupReady;

    private static readonly TimeSpan BetweenRunsMin = TimeSpan.FromMinutes(1);

    /// <param name="cluster">A cluster with a snapshot schedule.</param>
    public static SchedulePlan Make(
        V1KvCluster cluster, ClusterSnapshots found, DestinationState target, BackupKeys keys, DateTimeOffset now)
    {
        SnapshotScheduleSpec spec = cluster.Spec.Snapshots!;
        KvScheduleStatus status = KubernetesJson.Clone(cluster.Status?.Snapshots ?? new KvScheduleStatus());
        var condition = new BackupCondition(cluster, target, keys, now);
        (CronSchedule? cron, string? mistake) = ChooseSchedule(spec, status);
        if (cron is null)
            return new SchedulePlan(status, condition.Refuse(mistake!), [], [], Due: null);

        V1KvSnapshot[] snapshots = found.Scheduled;
        status.Since ??= now.UtcDateTime;
        status.Current = CurrentOf(status, found, spec.Destination);
        status.LastSuccess = new[] { status.LastSuccess, BackupCondition.NewestOf(snapshots) }.Max();
        bool isActive = spec.Suspend != true && !IsHibernated(cluster) && !ClusterLayout.IsStandbyCluster(cluster);
        bool mayStart = isActive && status.Current is null && snapshots.All(SnapshotReport.IsOver);
        Start(cluster, cron, status, mayStart, now);
        DateTimeOffset? retry = null;
        if (mayStart && status.Current is null)
            retry = StartUnscheduled(cluster, snapshots, target, status, now);
        else if (mayStart)
            (status.LastRunSettings, status.Retries) = (target.Hash, null);

        DateTimeOffset? next = isActive ? new[] { cron.Next(now), retry }.Min() : null;
        status.NextRun = next?.UtcDateTime;
        status.OldKeys = found.FindOldKeys(spec, keys, isActive ? RunsAfter(cron, now) : []);
        DateTime? newest = BackupCondition.NewestOf(snapshots, status.RestoredAt);
        DateTimeOffset? staleAt = StaleAt(cron, newest ?? new[] { status.Since, status.RestoredAt }.Max()!.Value);
        IEnumerable<V1KvSnapshot> expired = Retention.Expired(snapshots, spec.Retention, now)
            .Concat(Retention.Expired(found.Upgrades, spec.Retention, now));
        V1Condition assessment = condition.Judge(snapshots, status, staleAt);
        return new SchedulePlan(
            status,
            mistake is null ? assessment : condition.Refuse($"{mistake} {assessment.Message}"),
            [
                .. snapshots.Where(each =>
                    each.DeletionTimestamp() is null && SnapshotReport.HasOutdatedDestination(each, spec.Destination)),
            ],
            [.. expired],
            new[] { next, staleAt }.Where(each => each > now).Min());
    }

    public static bool IsHibernated(V1KvCluster cluster) =>
        cluster.Spec.Hibernated == true || cluster.Status?.Hibernation is not null;

    /// <summary>Whether this snapshot follows a restore or a change of the settings, or is the copy of one. Either may
    /// have been a mistake, so it takes the place of no earlier backup.</summary>
    public static bool IsExtraRun(V1KvSnapshot snapshot) => ExtraRunName().IsMatch(snapshot.Name());

    /// <summary>Records the spec's schedule if it is valid, and otherwise falls back on the recorded one.</summary>
    private static (CronSchedule? Cron, string? Mistake) ChooseSchedule(
        SnapshotScheduleSpec spec, KvScheduleStatus status)
    {
        if (new[] { spec.Deadline, spec.Retention?.KeepFor }
            .FirstOrDefault(text => text is not null && DurationText.Parse(text) is null) is { } span)
        {
            return (null, $"'{span}' is not a duration such as 90m, 12h or 30d");
        }

        (CronSchedule? cron, string? mistake) = Parse(spec.Schedule, spec.TimeZone);
        if (mistake is null)
            (status.Schedule, status.TimeZone) = (spec.Schedule, spec.TimeZone);
        else if (status.Schedule is { } last && Parse(last, status.TimeZone).Cron is { } kept)
            return (kept, $"{mistake.TrimEnd('.')}. The schedule stays '{last}' in {status.TimeZone ?? "UTC"}.");
        return (cron, mistake);
    }

    private static (CronSchedule? Cron, string? Mistake) Parse(string schedule, string? timeZone)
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

    /// <summary>Records a run that repeats a failed one, or that follows a change of the settings. Another attempt at
    /// a regular run is named with -a, and an extra run with -c.</summary>
    /// <returns>The time of a retry that is not due yet.</returns>
    private static DateTimeOffset? StartUnscheduled(
        V1KvCluster cluster,
        V1KvSnapshot[] snapshots,
        DestinationState target,
        KvScheduleStatus status,
        DateTimeOffset now)
    {
        V1KvSnapshot? failed = BackupCondition.FindFailure(snapshots);
        bool hasChanged = status.LastRunSettings != target.Hash;
        int retries = status.Retries ?? 0;
        if (failed is null && !(BackupCondition.FindNewest(snapshots) is { } newest && IsOutdated(newest, target)))
            return null;

        // With the same settings, even a run that has succeeded is never followed by another at once.
        DateTime due = failed is null ? (status.LastRun ?? DateTime.UnixEpoch) + BetweenRunsMin
            : target.RetryTimeOf(failed, retries);
        if (!hasChanged && Utc(due) > now)
            return Utc(due);
        status.UnscheduledRuns = (status.UnscheduledRuns ?? 0) + 1;
        char kind = failed is null || IsExtraRun(failed) ? 'c' : 'a';
        (status.LastRun, status.Current) = (now.UtcDateTime, $"{NameOf(cluster, now)}-{kind}{status.UnscheduledRuns}");
        (status.LastRunSettings, status.Retries) = (target.Hash, hasChanged ? null : retries + 1);
        return null;
    }

    /// <summary>Credentials may be renewed every few minutes. So between two regular runs, only their first change
    /// gets a snapshot, and the access test vouches for later ones. It also vouches for a snapshot without a hash.
    /// </summary>
    private static bool IsOutdated(V1KvSnapshot newest, DestinationState target) => !target.HasWritten(newest) &&
        !(target.MayReach(newest) && (IsExtraRun(newest) || newest.Status.AccessHash is null));

    /// <summary>Records the run that is due, if any. The extra run after a restore comes first.</summary>
    private static void Start(
        V1KvCluster cluster, CronSchedule cron, KvScheduleStatus status, bool mayStart, DateTimeOffset now)
    {
        if (cluster.Status?.LastRecovery is { Restored: true, Number: { } number } restore &&
            number != status.LastRestoreRun)
        {
            DateTime ended = restore.EndedAt ?? now.UtcDateTime;
            status.RestoredAt = ended;
            if (mayStart)
                (status.LastRestoreRun, status.Current) = (number, $"{NameOf(cluster, Utc(ended))}-r{number}");
        }
        else if (mayStart && DueAt(cluster.Spec.Snapshots!, cron, status, now) is { } due)
        {
            (status.LastRun, status.Current) = (due.UtcDateTime, NameOf(cluster, due));
        }
    }

    /// <summary>The name of the current run's snapshot; null once it has finished. A missing snapshot has yet to be
    /// created, and one with an outdated destination is recreated after its deletion. A manual snapshot that has
    /// taken the name ends the run too, or the schedule would wait for it forever.</summary>
    private static string? CurrentOf(KvScheduleStatus before, ClusterSnapshots found, SnapshotDestination destination)
    {
        if (before.Current is not { } name || found.ForeignNames.Contains(name))
            return null;
        V1KvSnapshot? current = found.All.FirstOrDefault(each => each.Name() == name);
        if (current is null || SnapshotReport.HasOutdatedDestination(current, destination))
            return name;
        return SnapshotReport.IsOver(current) || current.DeletionTimestamp() is not null ? null : name;
    }

    /// <summary>The latest scheduled time since the last run. If several runs were missed, only one is made up.
    /// </summary>
    private static DateTimeOffset? DueAt(
        SnapshotScheduleSpec spec, CronSchedule cron, KvScheduleStatus status, DateTimeOffset now)
    {
        if (spec.Immediate == true && status.LastRun is null)
            return now;
        return cron.LastWithin(Utc(status.LastRun ?? status.Since!.Value), now);
    }

    private static string NameOf(V1KvCluster cluster, DateTimeOffset due)
    {
        byte[] hash = System.Security.Cryptography.SHA256.HashData(
            System.Text.Encoding.UTF8.GetBytes(cluster.Uid()));
        return $"{cluster.Name()}-{due.UtcDateTime:yyyyMMdd-HHmm}-{Convert.ToHexStringLower(hash.AsSpan(0, 2))}";
    }

    /// <summary>A snapshot becomes stale when the second scheduled run after it is due.</summary>
    private static DateTimeOffset? StaleAt(CronSchedule cron, DateTime newest) =>
        cron.Next(Utc(newest)) is { } first ? cron.Next(first) : null;

    private static IEnumerable<DateTime> RunsAfter(CronSchedule cron, DateTimeOffset time)
    {
        for (DateTimeOffset? run = cron.Next(time); run is not null; run = cron.Next(run.Value))
            yield return run.Value.UtcDateTime;
    }

    private static DateTimeOffset Utc(DateTime time) => new(DateTime.SpecifyKind(time, DateTimeKind.Utc));

    [GeneratedRegex(@"-[0-9]{8}-[0-9]{4}-[0-9a-f]{4}-[cr][0-9]+(-copy[0-9]*)?\z")]
    private static partial Regex ExtraRunName();
}
