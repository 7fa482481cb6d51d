using Kv.Telemetry;

namespace Kv.Server.Configuration;

/// <summary>A node's complete configuration, validated before anything starts. It is immutable; tests derive variants
/// using <c>with</c>.</summary>
public sealed record NodeConfiguration
{
    public required MemberSettings Member { get; init; }

    public required BootstrapSettings Bootstrap { get; init; }

    public required TimingSettings Timing { get; init; }

    public required RequestLimits Limits { get; init; }

    public required StorageSettings Storage { get; init; }

    public required CompactionSettings Compaction { get; init; }

    public required CorruptionSettings Corruption { get; init; }

    public required LogSettings Log { get; init; }

    public required HttpSettings Http { get; init; }

    public required AuthSettings Auth { get; init; }

    public required TlsSettings Tls { get; init; }

    public required FeatureGates Features { get; init; }

    /// <summary>Whether every call is timed, which adds a small cost per call.</summary>
    public required bool HasExtensiveMetrics { get; init; }

    public UsageSettings Usage { get; init; } = new();

    /// <summary>Export settings for traces and metrics.</summary>
    public TelemetrySettings Telemetry { get; init; } = TelemetrySettings.Off;
}
