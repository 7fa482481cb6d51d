using Microsoft.Extensions.Logging;

namespace Kv.Operator.Hosting.Controllers;

internal static partial class Log
{
    [LoggerMessage(1, LogLevel.Information, "{Cluster} ({Reason}): {Message}")]
    public static partial void Decided(ILogger logger, string cluster, string reason, string message);

    [LoggerMessage(2, LogLevel.Warning, "{Cluster} needs attention ({Reason}): {Message}")]
    public static partial void Blocked(ILogger logger, string cluster, string reason, string message);

    [LoggerMessage(3, LogLevel.Warning, "A request to cluster {Cluster} failed: {Message}")]
    public static partial void MemberRefused(ILogger logger, string cluster, string message);

    [LoggerMessage(4, LogLevel.Information,
        "Started. Default node version: {Version}. Namespaces: {Namespaces}. Operator release: {Release}.")]
    public static partial void Started(ILogger logger, string version, string namespaces, string release);

    [LoggerMessage(6, LogLevel.Warning,
        "Dropped {Count} {What}: the telemetry collector is unreachable, rejects them or is too slow.")]
    public static partial void LostTelemetry(ILogger logger, long count, string what);

    [LoggerMessage(7, LogLevel.Warning, "The cleanup after a deleted object failed: {Message}")]
    public static partial void CleanupFailed(ILogger logger, string message);

    [LoggerMessage(5, LogLevel.Critical, "Exiting because of an error: {Message}")]
    public static partial void Failed(ILogger logger, string message);
}
