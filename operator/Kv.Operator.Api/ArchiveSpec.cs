using System.ComponentModel;
using k8s.Models;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

public sealed class ArchiveSpec : ApiModel
{
    [Description("Where to store the archive, in the folder CLUSTER.archive. Defaults to spec.snapshots.destination.")]
    public SnapshotDestination? Destination { get; set; }

    [Default]
    [RangeMinimum(1)]
    [RangeMaximum(3600)]
    [Description("How often new entries are stored. A lost cluster lacks about this much.")]
    public int IntervalSeconds { get; set; } = 10;

    [Default]
    [Pattern(Patterns.Span)]
    [Length(2, 8)]
    [Description("How far back the cluster can be restored, such as 12h or 4w. Older archive files are deleted.")]
    public string KeepFor { get; set; } = "7d";

    [Default]
    [Pattern(Patterns.Span)]
    [Length(2, 8)]
    [Description("How often the archiver takes a snapshot. A restore replays the log since one.")]
    public string BaseEvery { get; set; } = "1d";

    [Default]
    [Pattern("^(never|[1-9][0-9]{0,5}[mhdw])$")]
    [Length(2, 8)]
    [Description("How often a Job restores the archive and compares it with the cluster, such as 12h, or never.")]
    public string VerifyEvery { get; set; } = "1d";

    [Default]
    [Pattern("^[1-9][0-9]{0,2}(Mi|Gi)$")]
    [Length(3, 5)]
    [Description("The most log that each member keeps on its volume while the log cannot be archived.")]
    public string HeldLogSize { get; set; } = "1Gi";

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description(
        "Name of the Secret whose key identity holds the private key of an encrypted archive. Defaults to the " +
        "Secret for restoring snapshots. The archiver does not get it.")]
    public string? IdentitySecret { get; set; }

    [Description("Requests and limits of the archiver. Defaults to requests of 100m and 128Mi, and a limit of 256Mi.")]
    public V1ResourceRequirements? Resources { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("Service account of the archiver and its Jobs. Defaults to that of the snapshot Jobs.")]
    public string? ServiceAccountName { get; set; }
}

[ValidationRule(
    "(has(self.time) ? 1 : 0) + (has(self.revision) ? 1 : 0) + (has(self.beforeDeletionOf) ? 1 : 0) <= 1",
    "set at most one of spec.bootstrap.fromSnapshot.archive.time, revision and beforeDeletionOf")]
public sealed class ArchiveMoment : ApiModel
{
    [Required]
    [Description("The destination in spec.archive of the cluster that was archived.")]
    public SnapshotDestination Destination { get; set; } = new();

    [Pattern(Patterns.ClusterName)]
    [Length(1, 40)]
    [Description("Name of the cluster that was archived. Defaults to this cluster's name.")]
    public string? Cluster { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 63)]
    [Description("Namespace of the cluster that was archived. Defaults to this cluster's namespace.")]
    public string? Namespace { get; set; }

    [Pattern(Patterns.Time)]
    [Length(20, 40)]
    [Description("Restores the state at this time, such as 2026-01-31T12:00:00Z.")]
    public string? Time { get; set; }

    [RangeMinimum(1)]
    [Description("Restores the state at this revision.")]
    public long? Revision { get; set; }

    [Length(1, 2048)]
    [Description("Restores the state just before this key was last deleted.")]
    public string? BeforeDeletionOf { get; set; }

    [RangeMinimum(1)]
    [Description("Number of the timeline. Needed only if several could be meant.")]
    public int? Timeline { get; set; }
}
