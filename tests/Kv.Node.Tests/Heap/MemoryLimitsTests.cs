using Kv.Grpc;
using Kv.Server.Configuration;
using Kv.Server.Heap;

namespace Kv.Node.Tests.Heap;

/// <summary>Tests the default memory limits for calls.</summary>
public sealed class MemoryLimitsTests
{
    private const long Gibibyte = 1L << 30;

    private static readonly RequestLimits Usual = new()
    {
        TxnOperationsMax = 128,
        RequestBytesMax = 1_572_864,
        ConcurrentStreamsMax = int.MaxValue,
        KeepAliveInterval = null,
        KeepAliveTimeout = TimeSpan.FromSeconds(20),
    };

    [Theory]
    [InlineData(8 * Gibibyte, 262_144, 8 * Gibibyte / 12)]
    [InlineData(Gibibyte / 2, 16_384, Gibibyte / 24)]
    [InlineData(Gibibyte / 16, 5000, 16 * (1_572_864 + 524_288))]
    public void Limits_follow_from_the_memory(long memory, int calls, long bytes) =>
        Assert.Equal(new CallLimits(calls, bytes, bytes / 2), MemoryLimits.ToLimits(Usual, memory));

    [Fact]
    public void Flags_override_the_limits_derived_from_memory()
    {
        RequestLimits given = Usual with
        {
            RequestsInFlightMax = 7,
            BytesInFlightMax = 1000,
            ConnectionBytesInFlightMax = 10,
        };
        Assert.Equal(new CallLimits(7, 1000, 10), MemoryLimits.ToLimits(given, Gibibyte));
    }
}
