using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

[ValidationRule(
    "self.size == oldSelf.size || !self.size.matches('[0-9]$')",
    "spec.storage.size needs a unit, as in 10Gi")]
[ValidationRule(
    "!has(self.quota) || (has(oldSelf.quota) && self.quota == oldSelf.quota) || " +
    "!self.quota.matches('^[0-9]{1,7}([.][0-9]+)?$')",
    "spec.storage.quota needs a unit, as in 2Gi")]
[ValidationRule(
    "!has(self.quota) || quantity(self.quota).compareTo(quantity(self.size)) <= 0",
    "spec.storage.quota cannot be larger than spec.storage.size")]
[ValidationRule(
    "has(self.log) == has(oldSelf.log)",
    "spec.storage.log cannot be added to or removed from an existing cluster")]
public sealed class StorageSpec : ApiModel
{
    public const string Copy = "Copy";

    [Default]
    [Pattern(Patterns.Bytes)]
    [Length(1, 20)]
    [Description(
        "Size of each member's volume, such as 10Gi. You can increase it later if the StorageClass allows volume " +
        "expansion.")]
    public string Size { get; set; } = "1Gi";

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description(
        "StorageClass of the volumes. If unset, the default StorageClass is used. Cannot be changed after the " +
        "first member has formed or joined the cluster.")]
    public string? StorageClassName { get; set; }

    [Pattern(Patterns.Bytes)]
    [Length(1, 20)]
    [Description(
        "Database size at which the cluster starts to reject writes, such as 2Gi. Defaults to 75% of the volume " +
        "size, up to 32Gi.")]
    public string? Quota { get; set; }

    [Description(
        "Gives each member a second volume for its write-ahead log. Cannot be added or removed later.")]
    public LogVolumeSpec? Log { get; set; }

    [Default]
    [Description("Whether to delete or keep PersistentVolumeClaims that are no longer needed.")]
    public RetentionSpec Retention { get; set; } = new();

    [Pattern("^(None|Copy|[1-9a-f][0-9a-f]{0,15})$")]
    [Length(1, 16)]
    [Description(
        "What a new cluster does with the volumes that already have its members' names. A cluster ID resumes that " +
        "cluster. Copy starts a cluster with a new ID from the most recent volume. None leaves the volumes unused, " +
        "and starts empty or from spec.bootstrap, even beside the backups of an earlier cluster. If unset, the " +
        "cluster uses the volumes when the choice is clear. Ignored after the cluster has formed.")]
    public string? ResumeFrom { get; set; }
}

[ValidationRule(
    "quantity(self.size).compareTo(quantity('1Gi')) >= 0", "spec.storage.log.size must be at least 1Gi")]
public sealed class LogVolumeSpec : ApiModel
{
    [Default]
    [Pattern(Patterns.Bytes)]
    [Length(1, 20)]
    [Description("Size of each log volume. You can increase it later if the StorageClass allows volume expansion.")]
    public string Size { get; set; } = "2Gi";

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("StorageClass of new log volumes. Defaults to spec.storage.storageClassName.")]
    public string? StorageClassName { get; set; }
}

public sealed class RetentionSpec : ApiModel
{
    [Default]
    [Description("Whether to delete or keep a member's PersistentVolumeClaim when a scale-down removes the member.")]
    public VolumeRetention WhenScaled { get; set; } = VolumeRetention.Delete;

    [Default]
    [Description("Whether to delete or keep the PersistentVolumeClaims when the KvCluster is deleted.")]
    public VolumeRetention WhenDeleted { get; set; } = VolumeRetention.Retain;
}

public enum VolumeRetention
{
    Delete,
    Retain,
}
