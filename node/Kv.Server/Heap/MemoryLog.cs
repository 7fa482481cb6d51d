using Microsoft.Extensions.Logging;

namespace Kv.Server.Heap;

/// <summary>Log messages about memory. etcd has none of them.</summary>
internal static partial class MemoryLog
{
    [LoggerMessage(
        LogLevel.Warning, "rejected requests for lack of memory; reduce the load or raise the memory limit")]
    public static partial void RejectedRequests(
        ILogger log, long rejectedRequests, long heapLimitBytes, long heapUsedBytes, long maxBytesInFlight);

    [LoggerMessage(
        LogLevel.Warning,
        "ignored a limit for the heap that is not a hexadecimal number; for example, 0x10000000 means 256 MiB")]
    public static partial void IgnoredVariable(ILogger log, string variable, string value, long heapLimitBytes);

    [LoggerMessage(
        LogLevel.Warning,
        "memory is nearly full, so writes are rejected; delete keys and compact, or raise the memory limit")]
    public static partial void NearlyFull(ILogger log, long heapLimitBytes, long heapUsedBytes);

    [LoggerMessage(
        LogLevel.Warning,
        "rejected a deletion for lack of memory; delete fewer keys at a time, or raise the memory limit")]
    public static partial void RejectedDeletion(
        ILogger log, long keys, long neededBytes, long heapLimitBytes, long heapUsedBytes);

    [LoggerMessage(LogLevel.Warning, "calls wait for memory that other clients hold; raise the memory limit")]
    public static partial void Waiting(ILogger log, string part, int waitingCalls, long usedBytes, long maxBytes);

    [LoggerMessage(LogLevel.Information, "the memory limit of the container has changed")]
    public static partial void Resized(ILogger log, long containerLimitBytes, long heapLimitBytes);

    [LoggerMessage(LogLevel.Warning, "the heap cannot grow as far as the container; restart the member to use it all")]
    public static partial void NeedsRestart(ILogger log, long heapLimitBytes, long heapLimitAfterRestartBytes);

    [LoggerMessage(LogLevel.Information, "memory is available again, so writes are accepted")]
    public static partial void Available(ILogger log, long heapLimitBytes, long heapUsedBytes);

    [LoggerMessage(LogLevel.Information, "returned unused memory to the operating system")]
    public static partial void Trimmed(ILogger log, long returnedBytes, long heapUsedBytes, TimeSpan took);
}
