using Microsoft.Extensions.Logging;

namespace Kv.Server.Usage;

/// <summary>The log messages about quotas for prefixes.</summary>
internal static partial class UsageLog
{
    [LoggerMessage(Level = LogLevel.Warning, Message = "a prefix is above its quota; delete keys, or compact")]
    public static partial void Exceeded(
        ILogger log,
        string prefix,
        long bytes,
        long bytesMax,
        long historyBytes,
        long historyBytesMax,
        bool isEnforced,
        long writesAbove);

    [LoggerMessage(Level = LogLevel.Information, Message = "loaded quotas for prefixes")]
    public static partial void Loaded(ILogger log, string path, int count);

    [LoggerMessage(Level = LogLevel.Warning, Message = "cannot load quotas for prefixes; the previous ones stay")]
    public static partial void FailedToLoad(ILogger log, string path, string reason);
}
