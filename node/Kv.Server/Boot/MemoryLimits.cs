using Kv.Grpc;
using Kv.Server.Configuration;
using Kv.Store;

namespace Kv.Server.Boot;

/// <summary>The default memory limits for calls. They should be reached only when memory is nearly exhausted. etcd uses
/// more memory per call, so it would already have crashed under that load.</summary>
internal static class MemoryLimits
{
    // A call uses about 10 KiB for its stream, its proposal, and two pipes with one block each.
    private const int CallBytes = 16 * 1024;

    // Per-call overhead may use half of the memory, and request payloads a quarter. Each payload is held twice: in the
    // connection's buffer until the response is sent, and in the Raft log.
    private const int CallsPart = 2;
    private const int BytesPart = 4;

    // A write's response can take four times its size in memory. It is built in a buffer that grows by doubling, copied
    // to a second buffer, and then copied to the connection.
    private const int AnswerPart = 8;

    private const int CallsLeast = 5000;
    private const int LargeRequestsMin = 16;

    /// <summary>The container's memory limit, or else the machine's memory.</summary>
    public static long MemoryBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>The maximum size of the response to a write.</summary>
    public static long AnswerBytesMax => MemoryBytes / AnswerPart;

    public static CallBudget ToBudget(RequestLimits limits, long memoryBytes) =>
        new(ToLimits(limits, memoryBytes), GrpcErrors.ToStatus(KvError.Overloaded));

    public static CallLimits ToLimits(RequestLimits limits, long memoryBytes)
    {
        long calls = Math.Clamp(memoryBytes / CallsPart / CallBytes, CallsLeast, int.MaxValue);
        long bytesLeast = (long)limits.MessageBytesMax * LargeRequestsMin;
        long bytes = limits.BytesInFlightMax ?? Math.Max(memoryBytes / BytesPart, bytesLeast);
        return new CallLimits(
            limits.RequestsInFlightMax ?? (int)calls, bytes, limits.ConnectionBytesInFlightMax ?? (bytes / 2));
    }
}
