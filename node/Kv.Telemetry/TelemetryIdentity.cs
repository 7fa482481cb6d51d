namespace Kv.Telemetry;

/// <summary>The default resource attributes of a process. Environment variables override them.</summary>
/// <param name="Service">Becomes <c>service.name</c>.</param>
/// <param name="Version">Becomes <c>service.version</c>.</param>
/// <param name="Instance">Becomes <c>service.instance.id</c>, which distinguishes the processes of a service.</param>
public sealed record TelemetryIdentity(string Service, string Version, string Instance);

/// <summary>Tracing settings from command-line flags. A null value falls back to the environment variables.</summary>
/// <param name="Address">The host:port of a collector that accepts OTLP over plaintext gRPC.</param>
/// <param name="Ratio">The fraction of root traces to sample, from 0 to 1.</param>
public sealed record TracingFlags(string? Address, string? Service, string? Instance, double? Ratio)
{
    /// <summary>The collector address if no flag or variable sets one.</summary>
    public const string DefaultAddress = "localhost:4317";
}
