using Microsoft.Extensions.Logging;

namespace Kv.Server.Logging;

/// <summary>Log messages about a stalled disk. etcd has none of them.</summary>
internal static partial class DiskLog
{
    [LoggerMessage(
        LogLevel.Warning, "the disk is stalled, so this member leads only if no other can; check the volume")]
    public static partial void Stalled(ILogger log, string operation, string path, TimeSpan took);

    [LoggerMessage(LogLevel.Information, "the disk is no longer stalled")]
    public static partial void Recovered(ILogger log, string operation, string path, TimeSpan took);
}
