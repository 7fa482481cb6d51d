namespace Kv.Grpc;

/// <summary>Limits on the memory that calls in flight may use.</summary>
/// <param name="CallsMax">The maximum number of concurrent calls, excluding priority calls.</param>
/// <param name="BytesMax">The maximum total size of requests, excluding small ones
/// (<see cref="Memory.MemoryBudget.SmallBytes"/>).</param>
/// <param name="ConnectionBytesMax">The same size limit for the calls of one connection.</param>
public sealed record CallLimits(int CallsMax, long BytesMax, long ConnectionBytesMax);

/// <summary>The limit that caused a call to be rejected.</summary>
public enum CallLimit
{
    Calls,
    Bytes,
    ConnectionBytes,
}
