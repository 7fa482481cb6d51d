using Microsoft.Extensions.Logging;

namespace Kv.Server.Corruption;

/// <summary>Log messages of the <see cref="Scrubber"/>.</summary>
internal static partial class ScrubLog
{
    [LoggerMessage(LogLevel.Warning, "replaced the damaged WAL with a sound one; check the disk")]
    public static partial void RewroteLog(ILogger log, string finding);

    [LoggerMessage(LogLevel.Warning, "replaced damaged rows with what is in memory; check the disk")]
    public static partial void RestoredRows(ILogger log, string finding);

    [LoggerMessage(
        LogLevel.Warning,
        "the volume refuses direct reads, so damage on the disk stays unnoticed while the page cache has the file")]
    public static partial void OnlyCachedReads(ILogger log, string path);
}
