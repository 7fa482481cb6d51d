using System.ComponentModel;
using k8s.Models;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

[KubernetesEntity(
    Group = Names.Group,
    ApiVersion = ResourceKinds.Version,
    Kind = ResourceKinds.Restore,
    PluralName = ResourceKinds.RestorePlural)]
[KubernetesEntityShortNames("kvr")]
[GenericAdditionalPrinterColumn(".spec.cluster", "Cluster", "string")]
[GenericAdditionalPrinterColumn(".status.phase", "Phase", "string")]
[GenericAdditionalPrinterColumn(".status.plan.id", "Plan", "string")]
[GenericAdditionalPrinterColumn(".metadata.creationTimestamp", "Age", "date")]
[GenericAdditionalPrinterColumn(".status.message", "Message", "string")]
[Description(
    "Takes a KvCluster back to earlier data, once. It prepares the data, shows a plan, and acts only if that plan " +
    "is confirmed.")]
[ValidationRule("has(self.spec)", "a KvRestore needs spec.cluster and spec.from")]
public sealed class V1KvRestore : CustomKubernetesEntity<KvRestoreSpec, KvRestoreStatus>;

[ValidationRule(
    "self.cluster == oldSelf.cluster && self.from == oldSelf.from",
    "spec.cluster and spec.from of a KvRestore cannot be changed: create a new KvRestore instead")]
[ValidationRule(
    "(has(self.newRevision) ? self.newRevision : 0) == (has(oldSelf.newRevision) ? oldSelf.newRevision : 0)",
    "spec.newRevision of a KvRestore cannot be changed: create a new KvRestore instead")]
public sealed class KvRestoreSpec : ApiModel
{
    [Required]
    [Pattern(Patterns.ClusterName)]
    [Length(1, 40)]
    [Description("Name of the KvCluster whose data is replaced, in the same namespace. Cannot be changed later.")]
    public string Cluster { get; set; } = "";

    [Required]
    [Description("Where the data comes from. Cannot be changed later.")]
    public RestoreOrigin From { get; set; } = new();

    [RangeMinimum(2)]
    [RangeMaximum(SnapshotSource.NewRevisionMax)]
    [Description(
        "The revision with which the restored cluster begins. It must be above that of the restored data. The plan " +
        "warns if clients may have seen it. By default, it is above all that they have seen. Cannot be changed later.")]
    public long? NewRevision { get; set; }

    [Length(1, 64)]
    [Description(
        "Set it to status.plan.id to carry out that plan. Removing it withdraws the restore. A KvRestore " +
        "that has it before it has a plan is refused.")]
    public string? Confirm { get; set; }

    [Description("Withdraws the restore, as its deletion would. A switchover then shows status.unsealKey.")]
    public bool? CallOff { get; set; }
}

[ValidationRule(
    "(has(self.snapshot) ? 1 : 0) + (has(self.archive) ? 1 : 0) + (has(self.survivor) ? 1 : 0) + " +
    "(has(self.oldVolumes) ? 1 : 0) + (has(self.standby) ? 1 : 0) == 1",
    "set exactly one of snapshot, archive, survivor and oldVolumes in spec.from, or standby")]
[ValidationRule(
    "!has(self.bucketAsOf) || has(self.snapshot) || has(self.archive)",
    "spec.from.bucketAsOf needs snapshot or archive")]
public sealed class RestoreOrigin : ApiModel
{
    [Description("Restores a KvSnapshot.")]
    public SnapshotOrigin? Snapshot { get; set; }

    [Description("Restores a moment of the cluster's archive. Without a time, revision or key, it is the latest.")]
    public ArchiveOrigin? Archive { get; set; }

    [Description("Rebuilds a cluster that has lost its quorum from one of its members, or from its archive.")]
    public SurvivorOrigin? Survivor { get; set; }

    [Description("Returns to the volumes that an earlier restore has set aside.")]
    public OldVolumesOrigin? OldVolumes { get; set; }

    [Description("Promotes a standby. Once the KvRestore is Switching, that cannot be withdrawn.")]
    public StandbyOrigin? Standby { get; set; }

    [Pattern(Patterns.Time)]
    [Length(20, 40)]
    [Description(
        "Reads a versioned bucket as it was just before this time, such as 2026-01-31T12:00:00Z. Use it if backups " +
        "were overwritten or deleted.")]
    public string? BucketAsOf { get; set; }
}

public sealed class SnapshotOrigin : ApiModel
{
    [Required]
    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("Name of the KvSnapshot, in the same namespace.")]
    public string Name { get; set; } = "";
}

[ValidationRule(
    "(has(self.time) ? 1 : 0) + (has(self.revision) ? 1 : 0) + (has(self.beforeDeletionOf) ? 1 : 0) <= 1",
    "set at most one of time, revision and beforeDeletionOf in spec.from.archive")]
public sealed class ArchiveOrigin : ApiModel
{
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

public sealed class SurvivorOrigin : ApiModel
{
    [Pattern(Patterns.ObjectName)]
    [Length(1, 63)]
    [Description(
        "Name of the member whose data is kept. By default, the members and the archive are compared, and the one " +
        "with the most recent log is used.")]
    public string? Member { get; set; }
}

public sealed class OldVolumesOrigin : ApiModel
{
    [RangeMinimum(1)]
    [Description("Number of the recovery in the cluster's status.oldVolumes. Defaults to the highest.")]
    public int? Recovery { get; set; }
}
