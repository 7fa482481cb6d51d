using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>The settings with which the restore container reads a snapshot.</summary>
/// <param name="Url">The URL of the snapshot file, or of a cluster's folder if the URL ends with a slash.</param>
/// <param name="Access">How the container reaches the bucket or claim that holds the snapshot.</param>
/// <param name="BumpRevision">The amount that the restore adds to the snapshot's revision.</param>
public sealed record RestoreSource(string Url, StoreAccess Access, long BumpRevision)
{
    /// <summary>The key under which a Secret stores the private key that decrypts backups.</summary>
    public const string IdentityKey = "identity";

    /// <summary>The file's SHA-256, as recorded when the snapshot was taken, or null if the hash is unknown.</summary>
    public string? Sha256 { get; init; }

    /// <summary>The lowest revision with which the restored cluster may begin (see <see cref="RevisionFloor"/>), or 0
    /// if there is no such minimum. If this revision is higher than the backup's revision, the restore uses it instead
    /// of adding <see cref="BumpRevision"/>.</summary>
    public long NewRevision { get; init; }

    /// <summary>How far the snapshot's revision was ahead of the revision that <see cref="RevisionFloor"/> derives from
    /// the time of the snapshot. The value is 0 if the snapshot was not ahead, or if its lead is unknown.</summary>
    public long RevisionLead { get; init; }

    /// <summary>The ID of the cluster whose snapshots the restore looks for in a folder, or null if the search is not
    /// limited to one cluster.</summary>
    public string? ClusterId { get; init; }

    /// <summary>The name of the Secret that may hold the private key for decrypting the snapshot, or null if the
    /// snapshot is known to be unencrypted.</summary>
    public string? IdentitySecret { get; init; }

    /// <summary>The moment to restore if the URL is the folder of an archive; otherwise null.</summary>
    public ArchiveTarget? Archive { get; init; }

    /// <summary>The past time whose file versions are read from a versioned bucket, or null to read the bucket's
    /// current files.</summary>
    public string? BucketAsOf { get; init; }

    public bool IsFolder => Url.EndsWith('/');

    public bool IsEncrypted { get; init; } = Url.EndsWith(".age", StringComparison.Ordinal);
}
