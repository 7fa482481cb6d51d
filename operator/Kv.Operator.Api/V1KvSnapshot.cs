using System.ComponentModel;
using k8s.Models;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

[KubernetesEntity(
    Group = Names.Group,
    ApiVersion = ResourceKinds.Version,
    Kind = ResourceKinds.Snapshot,
    PluralName = ResourceKinds.SnapshotPlural)]
[KubernetesEntityShortNames("kvs")]
[GenericAdditionalPrinterColumn(".spec.cluster", "Cluster", "string")]
[GenericAdditionalPrinterColumn(".status.phase", "Phase", "string")]
[GenericAdditionalPrinterColumn(".status.revision", "Revision", "integer")]
[GenericAdditionalPrinterColumn(".status.size", "Size", "integer")]
[GenericAdditionalPrinterColumn(".status.verified", "Verified", "boolean")]
[GenericAdditionalPrinterColumn(".metadata.creationTimestamp", "Age", "date")]
[GenericAdditionalPrinterColumn(".status.message", "Message", "string")]
[Description("A point-in-time backup of a KvCluster. Creating a KvSnapshot takes the snapshot.")]
public sealed class V1KvSnapshot : CustomKubernetesEntity<KvSnapshotSpec, KvSnapshotStatus>;

[ValidationRule(
    "self.cluster == oldSelf.cluster && self.destination == oldSelf.destination",
    "spec.cluster and spec.destination of a KvSnapshot cannot be changed: create a new KvSnapshot instead")]
[ValidationRule(
    "has(self.copyOf) == has(oldSelf.copyOf) && (!has(self.copyOf) || self.copyOf == oldSelf.copyOf)",
    "spec.copyOf of a KvSnapshot cannot be changed: create a new KvSnapshot instead")]
public sealed class KvSnapshotSpec : ApiModel
{
    [Required]
    [Pattern(Patterns.ClusterName)]
    [Length(1, 40)]
    [Description("Name of the KvCluster to back up, in the same namespace. Cannot be changed later.")]
    public string Cluster { get; set; } = "";

    [Required]
    [Description("Where to store the snapshot. Cannot be changed later.")]
    public SnapshotDestination Destination { get; set; } = new();

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description(
        "Name of another KvSnapshot of this cluster. If set, its file is copied as it is, instead of taking a new " +
        "snapshot. Cannot be changed later.")]
    public string? CopyOf { get; set; }

    [Default]
    [Description(
        "Whether to keep or delete the stored snapshot file when this KvSnapshot is deleted. The file is always kept " +
        "if the KvSnapshot is deleted with its namespace, CRD, owner or Helm release. For an automatic snapshot, " +
        "Delete takes effect only when the snapshot expires, or with the annotation kvoperator.io/delete-file=true.")]
    public SnapshotDeletion DeletionPolicy { get; set; } = SnapshotDeletion.Retain;

    [Pattern(Patterns.Span)]
    [Length(2, 8)]
    [Description(
        "Time limit for taking the snapshot, such as 90m, 2h or 1d. The snapshot may wait this long to start, and " +
        "then run this long. By default, it has 1h to start, and then as long as its size needs.")]
    public string? Deadline { get; set; }

    [Description("Requests and limits of this snapshot's Jobs. Defaults to the cluster's spec.snapshots.resources.")]
    public V1ResourceRequirements? Resources { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description(
        "Service account of this snapshot's Jobs. Defaults to the cluster's spec.snapshots.serviceAccountName, or " +
        "else to the members' service account.")]
    public string? ServiceAccountName { get; set; }
}

public enum SnapshotDeletion
{
    Retain,
    Delete,
}

public sealed class KvSnapshotStatus : ApiModel
{
    [Description("The metadata.generation that this status is based on.")]
    public long? ObservedGeneration { get; set; }

    [Description("Phase of the snapshot: Pending, Running, Verifying, Done or Failed.")]
    public string? Phase { get; set; }

    [Description("Details of the current phase, such as what the snapshot is waiting for or why it failed.")]
    public string? Message { get; set; }

    [Description("The last problem of the Job that is taking the snapshot, if it has had one.")]
    public string? JobProblem { get; set; }

    [Description("True while the Job that is taking the snapshot cannot pull its image.")]
    public bool? JobLacksImage { get; set; }

    [Description("Hash of the destination and the credentials with which the snapshot was started.")]
    public string? AccessHash { get; set; }

    [ItemsMaximum(16)]
    [Description("For a copy, the public keys for which its original was encrypted.")]
    public IList<string>? Recipients { get; set; }

    [Description("ID of the cluster that the snapshot was taken of, in hexadecimal.")]
    public string? ClusterId { get; set; }

    [Description("True if this KvSnapshot was restored or copied, and refers to a file that an earlier one wrote.")]
    public bool? Restored { get; set; }

    [Description(
        "For a restored KvSnapshot, true if a Job has verified the file since. Otherwise it does not count for " +
        "BackupReady.")]
    public bool? Reverified { get; set; }

    [Description("For a restored KvSnapshot, the UID of the KvSnapshot that wrote the file.")]
    public string? Owner { get; set; }

    [Description("Revision of the key-value store at which the snapshot was taken.")]
    public long? Revision { get; set; }

    [Description("Size of the snapshot file, in bytes.")]
    public long? Size { get; set; }

    [Description("SHA-256 checksum of the snapshot file.")]
    public string? Sha256 { get; set; }

    [Description("Where the snapshot is stored: a URL, or a path on the PersistentVolumeClaim.")]
    public string? Location { get; set; }

    [Description(
        "True if the snapshot passed verification of its checksum, its database pages and its key-value hash at its " +
        "revision, and was read back from its location. False if it is whole, but no member has confirmed that hash.")]
    public bool? Verified { get; set; }

    [Description("Time until which the bucket forbids deleting the file. Retention waits for it.")]
    public DateTime? LockedUntil { get; set; }

    [Description("Time when the snapshot started.")]
    public DateTime? StartedAt { get; set; }

    [Description("Time when the snapshot succeeded or failed.")]
    public DateTime? CompletedAt { get; set; }

    [ItemsMaximum(16)]
    [XListMapKeys("type")]
    [Description(
        "Conditions of the snapshot. Ready is true once the snapshot is stored and verified. Stalled is true if it " +
        "has failed or is unconfirmed.")]
    public IList<V1Condition>? Conditions { get; set; }
}
