namespace Kv.Operator.Objects;

/// <summary>The settings with which the restore container reads a snapshot.</summary>
/// <param name="Url"><c>file:///...</c> or <c>s3://BUCKET/KEY</c>.</param>
/// <param name="BumpRevision">The amount added to the revision.</param>
public sealed record RestoreSource(string Url, long BumpRevision)
{
    /// <summary>The claim to mount; null if the snapshot is not on a volume.</summary>
    public string? ClaimName { get; init; }

    /// <summary>The Secret with the S3 credentials, if any.</summary>
    public string? CredentialsSecret { get; init; }

    /// <summary>The SHA-256 recorded when the snapshot was taken; null if unknown.</summary>
    public string? Sha256 { get; init; }

    public string? Endpoint { get; init; }

    public string? Region { get; init; }
}
