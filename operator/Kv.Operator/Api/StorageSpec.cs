using System.ComponentModel;
using Kv.Kubernetes;
using Kv.Kubernetes.Crds;

namespace Kv.Operator.Api;

[ValidationRule(
    "has(self.storageClassName) == has(oldSelf.storageClassName) && " +
    "(!has(self.storageClassName) || self.storageClassName == oldSelf.storageClassName)",
    "spec.storage.storageClassName cannot be changed: existing volumes cannot move to another StorageClass")]
[ValidationRule(
    "!has(self.quota) || quantity(self.quota).compareTo(quantity(self.size)) <= 0",
    "spec.storage.quota cannot be larger than spec.storage.size")]
public sealed class StorageSpec : ApiModel
{
    [Default]
    [Pattern(Patterns.Bytes)]
    [Length(1, 20)]
    [Description(
        "Size of each member's volume, such as 10Gi. You can increase it later if the StorageClass allows volume " +
        "expansion.")]
    public string Size { get; set; } = "1Gi";

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("StorageClass of the volumes. If unset, the default StorageClass is used. Cannot be changed later.")]
    public string? StorageClassName { get; set; }

    [Pattern(Patterns.Bytes)]
    [Length(1, 20)]
    [Description(
        "Database size at which the cluster starts to reject writes, such as 2Gi. Defaults to 75% of the volume " +
        "size, up to 8Gi.")]
    public string? Quota { get; set; }

    [Default]
    [Description("Whether to delete or keep PersistentVolumeClaims that are no longer needed.")]
    public RetentionSpec Retention { get; set; } = new();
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
