using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

/// <summary>The source of a cluster's initial data. Exactly one source must be set. It is used only to create the
/// cluster.</summary>
[ValidationRule(
    "has(self.fromSnapshot) != has(self.fromEtcd)",
    "set exactly one source in spec.bootstrap: fromSnapshot or fromEtcd")]
[ValidationRule(
    "has(self.fromSnapshot) == has(oldSelf.fromSnapshot)",
    "spec.bootstrap cannot be changed from one kind of source to the other")]
public sealed class BootstrapSpec : ApiModel
{
    [Description("Restores the new cluster from a snapshot. Cannot be changed once the cluster has formed.")]
    public SnapshotSource? FromSnapshot { get; set; }

    [Description(
        "Adopts a running etcd cluster. The new members join it, and its original members are removed after you set " +
        "finalize to true.")]
    public EtcdSource? FromEtcd { get; set; }
}

[ValidationRule(
    "(has(self.name) ? 1 : 0) + (has(self.location) ? 1 : 0) + (has(self.newest) ? 1 : 0) + " +
    "(has(self.archive) ? 1 : 0) == 1",
    "set exactly one of name, location, newest and archive in spec.bootstrap.fromSnapshot")]
public sealed class SnapshotSource : ApiModel
{
    /// <summary>The default amount by which a restore raises the revision. No cluster writes this many revisions
    /// between two snapshots.</summary>
    public const long DefaultBump = 1_000_000_000;

    /// <summary>The highest revision that a restore may begin with. Clients that read JSON numbers as doubles lose
    /// precision a little above this value.</summary>
    public const long NewRevisionMax = 9_000_000_000_000_000;

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description(
        "Name of the KvSnapshot to restore, in the cluster's namespace. Set one of name, location, newest and " +
        "archive.")]
    public string? Name { get; set; }

    [Description("Location of a snapshot file that has no KvSnapshot object, such as one saved with etcdctl.")]
    public SnapshotLocation? Location { get; set; }

    [Description("Restores the newest snapshot of a cluster in a destination. It needs no KvSnapshot object.")]
    public NewestSnapshot? Newest { get; set; }

    [Description("Restores a moment from a cluster's archive. Without a time, revision or key, it is the latest.")]
    public ArchiveMoment? Archive { get; set; }

    [Pattern(Patterns.Time)]
    [Length(20, 40)]
    [Description(
        "Reads a versioned bucket as it was just before this time, such as 2026-01-31T12:00:00Z. Use it if backups " +
        "were overwritten or deleted.")]
    public string? BucketAsOf { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description(
        "Name of the Secret whose key identity holds the private key of an encrypted snapshot. Defaults to " +
        "CLUSTER-backup-identity. Only the restore reads it.")]
    public string? IdentitySecret { get; set; }

    [Default]
    [RangeMinimum(0)]
    [RangeMaximum(1_000_000_000_000)]
    [Description(
        "Amount added to the snapshot's revision, so that clients never see the revision go backwards after the " +
        "restore. All earlier revisions are marked as compacted. 0 keeps the snapshot's revision. With the " +
        "default, the revision comes from the clock if that is higher.")]
    public long BumpRevision { get; set; } = DefaultBump;

    [RangeMinimum(2)]
    [RangeMaximum(NewRevisionMax)]
    [Description(
        "The revision with which the cluster begins. Clients that have seen a higher one must be restarted. If it " +
        "is not above the backup's revision, bumpRevision applies instead.")]
    public long? NewRevision { get; set; }
}

public sealed class NewestSnapshot : ApiModel
{
    [Required]
    [Description("The destination to which the cluster wrote its snapshots.")]
    public SnapshotDestination Destination { get; set; } = new();

    [Pattern(Patterns.ClusterName)]
    [Length(1, 40)]
    [Description("Name of the cluster that was backed up. Defaults to this cluster's name.")]
    public string? Cluster { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 63)]
    [Description("Namespace of the cluster that was backed up. Defaults to this cluster's namespace.")]
    public string? Namespace { get; set; }

    [Pattern("^[1-9a-f][0-9a-f]*$")]
    [Length(1, 16)]
    [Description("ID of the cluster that was backed up. Needed only if unrelated clusters have used the same folder.")]
    public string? ClusterId { get; set; }
}

[ValidationRule(
    Patterns.OneStore, "set exactly one of location.persistentVolumeClaim and location.s3, gcs or azure")]
public sealed class SnapshotLocation : ApiModel
{
    [Description(
        "Reads the snapshot from a PersistentVolumeClaim in the cluster's namespace. The file is not modified.")]
    public ClaimLocation? PersistentVolumeClaim { get; set; }

    [Description("Reads the snapshot from S3 or an S3-compatible object store.")]
    public S3Location? S3 { get; set; }

    [Description("Reads the snapshot from Google Cloud Storage.")]
    public GcsLocation? Gcs { get; set; }

    [Description("Reads the snapshot from Azure Blob Storage.")]
    public AzureLocation? Azure { get; set; }
}

[ValidationRule(
    "!self.path.matches('(^/|(^|/)[.][.](/|$))')",
    "location.persistentVolumeClaim.path must be a relative path: it cannot start with '/' or contain '..'")]
public sealed class ClaimLocation : ApiModel
{
    [Required]
    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("Name of the PersistentVolumeClaim, in the cluster's namespace.")]
    public string ClaimName { get; set; } = "";

    [Required]
    [Length(1, 512)]
    [Description("Path of the snapshot file, relative to the root of the volume.")]
    public string Path { get; set; } = "";
}

public sealed class S3Location : S3Store
{
    [Required]
    [Length(1, 1024)]
    [Description("Object key of the snapshot in the bucket.")]
    public string Key { get; set; } = "";
}

public sealed class GcsLocation : GcsStore
{
    [Required]
    [Length(1, 1024)]
    [Description("Name of the snapshot in the bucket.")]
    public string Key { get; set; } = "";
}

public sealed class AzureLocation : AzureStore
{
    [Required]
    [Length(1, 1024)]
    [Description("Name of the snapshot in the container.")]
    public string Key { get; set; } = "";
}
