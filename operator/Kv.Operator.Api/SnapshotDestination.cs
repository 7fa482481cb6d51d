using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

[ValidationRule(
    Patterns.OneStore,
    "set exactly one of destination.persistentVolumeClaim and destination.s3, gcs or azure")]
public sealed class SnapshotDestination : ApiModel
{
    [Description("Stores snapshots in a directory on a PersistentVolumeClaim.")]
    public ClaimDestination? PersistentVolumeClaim { get; set; }

    [Description("Stores snapshots in S3 or an S3-compatible object store.")]
    public S3Destination? S3 { get; set; }

    [Description("Stores snapshots in Google Cloud Storage.")]
    public GcsDestination? Gcs { get; set; }

    [Description("Stores snapshots in Azure Blob Storage.")]
    public AzureDestination? Azure { get; set; }

    [Description("Compression of new snapshots. Zstd adds .zst to their names. Defaults to None.")]
    public SnapshotCompression? Compression { get; set; }

    [Description("Encrypts new snapshots in the age format, and adds .age to their names.")]
    public SnapshotEncryption? Encryption { get; set; }
}

public enum SnapshotCompression
{
    None,
    Zstd,
}

[ValidationRule("size(self.recipients) > 0", "encryption.recipients needs at least one public key")]
public sealed class SnapshotEncryption : ApiModel
{
    [Required]
    [ItemsMaximum(16)]
    [ItemPattern("^age1[02-9ac-hj-np-z]{58}$", 62)]
    [Description("Public keys from age-keygen. The private key of any one of them can restore the snapshot.")]
    public IList<string> Recipients { get; set; } = [];
}

[ValidationRule(
    "!has(self.path) || !self.path.matches('(^/|(^|/)[.][.](/|$))')",
    "destination.persistentVolumeClaim.path must be a relative path: it cannot start with '/' or contain '..'")]
[ValidationRule(
    $"!has(self.path) || !self.path.matches('{Patterns.MisleadingPath}')",
    $"destination.persistentVolumeClaim.path {Patterns.MisleadingPathText}")]
public sealed class ClaimDestination : ApiModel
{
    [Required]
    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("Name of the PersistentVolumeClaim, in the same namespace.")]
    public string ClaimName { get; set; } = "";

    [Length(0, 512)]
    [Description(
        "Directory for snapshots, relative to the root of the volume. Each file is stored as " +
        "PATH/CLUSTER/SNAPSHOT.db.")]
    public string? Path { get; set; }
}

[ValidationRule(
    $"!has(self.prefix) || !self.prefix.matches('{Patterns.MisleadingPath}')",
    $"destination.s3.prefix {Patterns.MisleadingPathText}")]
public sealed class S3Destination : S3Store
{
    [Length(0, 512)]
    [Description("Prefix of the object keys. Each snapshot is stored as PREFIX/NAMESPACE/CLUSTER/SNAPSHOT.db.")]
    public string? Prefix { get; set; }

    [Pattern("^[-A-Za-z0-9:/_.]+$")]
    [Length(1, 512)]
    [Description("ID, ARN or alias of the KMS key for server-side encryption. Defaults to the bucket's setting.")]
    public string? KmsKeyId { get; set; }
}

[ValidationRule(
    $"!has(self.prefix) || !self.prefix.matches('{Patterns.MisleadingPath}')",
    $"destination.gcs.prefix {Patterns.MisleadingPathText}")]
public sealed class GcsDestination : GcsStore
{
    [Length(0, 512)]
    [Description("Prefix of the names. Each snapshot is stored as PREFIX/NAMESPACE/CLUSTER/SNAPSHOT.db.")]
    public string? Prefix { get; set; }
}

[ValidationRule(
    $"!has(self.prefix) || !self.prefix.matches('{Patterns.MisleadingPath}')",
    $"destination.azure.prefix {Patterns.MisleadingPathText}")]
public sealed class AzureDestination : AzureStore
{
    [Length(0, 512)]
    [Description("Prefix of the names. Each snapshot is stored as PREFIX/NAMESPACE/CLUSTER/SNAPSHOT.db.")]
    public string? Prefix { get; set; }
}
