using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>The settings with which the restore container reads a snapshot.</summary>
/// <param name="Url">The snapshot, or a cluster's folder if it ends with a slash.</param>
/// <param name="BumpRevision">The amount added to the revision.</param>
public sealed record RestoreSource(string Url, StoreAccess Access, long BumpRevision)
{
    /// <summary>The key of the identity Secret.</summary>
    public const string IdentityKey = "identity";

    /// <summary>The SHA-256 recorded when the snapshot was taken; null if unknown.</summary>
    public string? Sha256 { get; init; }

    /// <summary>See <see cref="RevisionFloor"/>; 0 for none. It takes the place of the bump if it is higher than the
    /// source's revision.</summary>
    public long NewRevision { get; init; }

    /// <summary>How far the snapshot's revision was ahead of the clock; 0 if it was not, or is not known.</summary>
    public long RevisionLead { get; init; }

    /// <summary>Limits the search in a folder to one cluster's snapshots.</summary>
    public string? ClusterId { get; init; }

    /// <summary>The Secret that may hold the private key; null if the snapshot is known to be plain.</summary>
    public string? IdentitySecret { get; init; }

    /// <summary>The moment to restore if the URL is an archive's folder; otherwise null.</summary>
    public ArchiveTarget? Archive { get; init; }

    /// <summary>The time as of which a versioned bucket is read; null for its present files.</summary>
    public string? BucketAsOf { get; init; }

    public bool IsFolder => Url.EndsWith('/');

    public bool IsEncrypted { get; init; } = Url.EndsWith(".age", StringComparison.Ordinal);
}
