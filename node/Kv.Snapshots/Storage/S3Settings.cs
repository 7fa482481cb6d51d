namespace Kv.Snapshots;

/// <summary>How to reach an S3 service. For credentials, see <see cref="S3Credentials"/>.</summary>
/// <param name="Endpoint">The service URL, or null for AWS.</param>
/// <param name="Region">The region, or null for us-east-1.</param>
public sealed record S3Settings(string? Endpoint, string? Region)
{
    /// <summary>The retry limit. Tests of error handling can lower it.</summary>
    public int RetryMax { get; init; } = 8;

    /// <summary>The size of each upload part, which is held in memory. S3 requires at least 5 MiB and allows at most
    /// 10,000 parts, so very large snapshots use larger parts.</summary>
    public int PartBytes { get; init; } = 8 << 20;
}
