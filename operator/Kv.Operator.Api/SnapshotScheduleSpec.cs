using System.ComponentModel;
using k8s.Models;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

[ValidationRule(
    $"self.schedule.matches('{Patterns.Cron}')",
    "spec.snapshots.schedule must be a cron expression with five fields " +
    "(minute, hour, day of month, month, day of week), such as '0 3 * * *'")]
[ValidationRule(
    "!has(self.copyTo) || !(has(self.copyTo.compression) || has(self.copyTo.encryption))",
    "spec.snapshots.copyTo cannot set compression or encryption: a copy has the same bytes as its original")]
public sealed class SnapshotScheduleSpec : ApiModel
{
    [Required]
    [Length(9, 100)]
    [Description("When to take snapshots, in cron format: minute, hour, day of month, month, day of week.")]
    public string Schedule { get; set; } = "";

    [Pattern("^[A-Za-z][-A-Za-z0-9_+/]*$")]
    [Length(1, 64)]
    [Description("Time zone of the schedule, such as Europe/Berlin. Defaults to UTC.")]
    public string? TimeZone { get; set; }

    [Description(
        "If true, no scheduled snapshots are taken. If runs were missed, one snapshot is taken when the schedule " +
        "resumes.")]
    public bool? Suspend { get; set; }

    [Description("If true, the first snapshot is taken immediately instead of at the first scheduled time.")]
    public bool? Immediate { get; set; }

    [Description(
        "How long to keep scheduled snapshots. A successful snapshot is deleted once neither keepLast nor keepFor " +
        "covers it, but the newest is always kept. If unset, they are kept forever.")]
    public SnapshotRetention? Retention { get; set; }

    [Pattern(Patterns.Span)]
    [Length(2, 8)]
    [Description(
        "Time limit for each snapshot, such as 90m, 2h or 1d. The snapshot may wait this long to start, and then run " +
        "this long. By default, it has 1h to start, and then as long as its size needs.")]
    public string? Deadline { get; set; }

    [Description(
        "Requests and limits of the cluster's snapshot Jobs. Defaults to the members' CPU and memory limits, with " +
        "requests of 100m and 128Mi. Taking a snapshot gets at most 2Gi.")]
    public V1ResourceRequirements? Resources { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("Service account of the cluster's snapshot Jobs. Defaults to spec.scheduling.serviceAccountName.")]
    public string? ServiceAccountName { get; set; }

    [Required]
    [Description("Where to store scheduled snapshots. Set one of persistentVolumeClaim, s3, gcs and azure.")]
    public SnapshotDestination Destination { get; set; } = new();

    [Description(
        "A second destination, which gets a copy of each scheduled snapshot. Retention applies to the copies " +
        "separately.")]
    public SnapshotDestination? CopyTo { get; set; }

    [Description(
        "If true, the operator creates a KvSnapshot for each file in this cluster's folder that has none. Retention " +
        "then also deletes the scheduled snapshots of the cluster that this one was restored from.")]
    public bool? ImportExisting { get; set; }
}

[ValidationRule(
    "has(self.keepLast) || has(self.keepFor)",
    "set spec.snapshots.retention.keepLast or spec.snapshots.retention.keepFor, or both")]
public sealed class SnapshotRetention : ApiModel
{
    [RangeMinimum(1)]
    [RangeMaximum(1000)]
    [Description("Keep at least this many of the most recent successful snapshots.")]
    public int? KeepLast { get; set; }

    [Pattern(Patterns.Span)]
    [Length(2, 8)]
    [Description("Keep each successful snapshot for at least this long, such as 12h, 30d or 4w.")]
    public string? KeepFor { get; set; }
}

public sealed class KvScheduleStatus : ApiModel
{
    [Description("Time when the operator first saw the schedule.")]
    public DateTime? Since { get; set; }

    [Description("The last valid spec.snapshots.schedule. It applies while the one in the spec is invalid.")]
    public string? Schedule { get; set; }

    [Description("The time zone of that schedule.")]
    public string? TimeZone { get; set; }

    [Description("Scheduled time of the most recently started snapshot.")]
    public DateTime? LastRun { get; set; }

    [Description("Hash of the destination, recipients and credentials with which that snapshot was started.")]
    public string? LastRunSettings { get; set; }

    [Description("Number of snapshots that were started because one had failed or the settings had changed.")]
    public int? UnscheduledRuns { get; set; }

    [Description("How often the last run was repeated with the same settings.")]
    public int? Retries { get; set; }

    [Description("Name of the KvSnapshot in progress.")]
    public string? Current { get; set; }

    [Description("Time when the last successful snapshot completed.")]
    public DateTime? LastSuccess { get; set; }

    [Description("Time when the last restore ended. Earlier snapshots do not count for BackupReady.")]
    public DateTime? RestoredAt { get; set; }

    [Description("Number of the last recovery for which an extra snapshot was started.")]
    public int? LastRestoreRun { get; set; }

    [Description("Time when the next snapshot is due.")]
    public DateTime? NextRun { get; set; }

    [Description("Time when the destination was last checked for the snapshots of an earlier cluster.")]
    public DateTime? DestinationCheckedAt { get; set; }

    [Description("The destination that the ForeignBackups condition is about.")]
    public string? CheckedDestination { get; set; }

    [ItemsMaximum(2)]
    [Description("Hashes of the destinations' settings whose access needs no further test.")]
    public IList<string>? AccessChecked { get; set; }

    [ItemsMaximum(2)]
    [Description("Hashes of the destinations' settings for which the conditions show the result of an access test.")]
    public IList<string>? AccessReported { get; set; }

    [ItemsMaximum(KvOldKeyStatus.CountMax)]
    [Description("The keys that were removed from the recipients, but that existing KvSnapshots still need.")]
    public IList<KvOldKeyStatus>? OldKeys { get; set; }

    [Description("The destination that the SnapshotsImported condition is about.")]
    public string? ImportedFrom { get; set; }

    [Description("While existing snapshots are imported, the path of the last file that was handled.")]
    public string? ImportedUpTo { get; set; }
}
