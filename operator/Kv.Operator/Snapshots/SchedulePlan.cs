using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;

namespace Kv.Operator.Snapshots;

/// <summary>The next steps of a snapshot schedule, computed from its status and the existing snapshots.</summary>
/// <param name="Status">The status to save.</param>
/// <param name="Condition">The BackupReady condition.</param>
/// <param name="Misplaced">Pending snapshots with an outdated destination. They are deleted because they would block
/// later runs.</param>
/// <param name="Expired">Snapshots to delete, unless a restore is using them.</param>
/// <param name="Recheck">When the next step may be due.</param>
internal sealed partial record SchedulePlan(
    KvScheduleStatus Status,
    V1Condition Condition,
    IReadOnlyList<V1KvSnapshot> Misplaced,
    IReadOnlyList<V1KvSnapshot> Expired,
    TimeSpan Recheck)
{
    public const string ConditionType = "BackupReady";

    private static readonly TimeSpan RecheckMax = TimeSpan.FromHours(1);
    private static readonly TimeSpan RecheckMin = TimeSpan.FromSeconds(1);

    /// <param name="cluster">A cluster with a snapshot schedule.</param>
    /// <param name="snapshots">All scheduled snapshots of this cluster.</param>
    /// <param name="upgrades">All its pre-upgrade snapshots. Retention applies to them separately.</param>
    public static SchedulePlan Make(
        V1KvCluster cluster,
        IReadOnlyList<V1KvSnapshot> snapshots,
        IReadOnlyList<V1KvSnapshot> upgrades,
        DateTimeOffset now)
    {
        SnapshotScheduleSpec spec = cluster.Spec.Snapshots!;
        KvScheduleStatus before = cluster.Status?.Snapshots ?? new KvScheduleStatus();
        var condition = new BackupCondition(cluster, now);
        CronSchedule cron;
        try
        {
            cron = CronSchedule.Parse(spec.Schedule, spec.TimeZone);
            CheckSpans(spec);
        }
        catch (FormatException fault)
        {
            // Delete no snapshots while the schedule is invalid.
            return new SchedulePlan(KubernetesJson.Clone(before), condition.Refuse(fault.Message), [], [], RecheckMax);
        }

        var status = new KvScheduleStatus
        {
            Since = before.Since ?? now.UtcDateTime,
            LastRun = before.LastRun,
            Current = CurrentOf(before, snapshots, spec.Destination),
            LastSuccess = new[] { before.LastSuccess, BackupCondition.NewestOf(snapshots) }.Max(),
            RestoredAt = before.RestoredAt,
            LastRestoreRun = before.LastRestoreRun,
        };
        bool isBusy = status.Current is not null || snapshots.Any(each => !SnapshotReport.IsOver(each));
        bool isHibernated = IsHibernated(cluster);
        Start(cluster, cron, status, mayStart: !isBusy && !isHibernated && spec.Suspend != true, now);

        DateTimeOffset? next = spec.Suspend == true || isHibernated ? null : cron.Next(now);
        status.NextRun = next?.UtcDateTime;
        DateTime? newest = BackupCondition.NewestOf(snapshots, status.RestoredAt);
        DateTimeOffset? staleAt = StaleAt(cron, newest ?? new[] { status.Since, status.RestoredAt }.Max()!.Value);
        TimeSpan recheck = new[] { next, staleAt }.Where(each => each > now).Min() is { } soonest
            ? soonest - now
            : RecheckMax;
        IEnumerable<V1KvSnapshot> expired =
            Retention.Expired(snapshots, spec.Retention, now).Concat(Retention.Expired(upgrades, spec.Retention, now));
        return new SchedulePlan(
            status,
            condition.Judge(snapshots, status, staleAt),
            [
                .. snapshots.Where(each =>
                    each.DeletionTimestamp() is null && SnapshotReport.HasOutdatedDestination(each, spec.Destination)),
            ],
            [.. expired],
            TimeSpan.FromTicks(Math.Clamp(recheck.Ticks, RecheckMin.Ticks, RecheckMax.Ticks)));
    }

    public static bool IsHibernated(V1KvCluster cluster) =>
        cluster.Spec.Hibernated == true || cluster.Status?.Hibernation is not null;

    /// <summary>Whether this is the snapshot that follows a restore, or its copy. The restore may have been a mistake,
    /// so it takes the place of no earlier backup.</summary>
    public static bool IsExtraRun(V1KvSnapshot snapshot) => ExtraRunName().IsMatch(snapshot.Name());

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
    /// created, and one with an outdated destination is recreated after its deletion.</summary>
    private static string? CurrentOf(
        KvScheduleStatus before, IReadOnlyList<V1KvSnapshot> snapshots, SnapshotDestination destination) =>
        snapshots.FirstOrDefault(each => each.Name() == before.Current) is { } current &&
        !SnapshotReport.HasOutdatedDestination(current, destination) &&
        (SnapshotReport.IsOver(current) || current.DeletionTimestamp() is not null)
            ? null
            : before.Current;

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

    private static void CheckSpans(SnapshotScheduleSpec spec)
    {
        foreach (string? text in new[] { spec.Deadline, spec.Retention?.KeepFor })
        {
            if (text is not null && DurationText.Parse(text) is null)
                throw new FormatException($"'{text}' is not a duration such as 90m, 12h or 30d");
        }
    }

    private static DateTimeOffset Utc(DateTime time) => new(DateTime.SpecifyKind(time, DateTimeKind.Utc));

    [GeneratedRegex(@"-[0-9a-f]{4}-r[0-9]+(-copy)?\z")]
    private static partial Regex ExtraRunName();
}
