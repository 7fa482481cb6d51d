using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.WellBehaved;
using Kv.Testing;

namespace Kv.Interop.Tests.Overload;

/// <summary>Changes the limit of a running member's cgroup, as the kubelet does when a pod is resized in place.
/// </summary>
public sealed class ResizeTests
{
    private const long SmallBytes = 512 << 20;
    private const long LargeBytes = 1 << 30;
    private const int ValueBytes = 1_000_000;

    private static readonly TimeSpan FollowMax = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task A_member_follows_its_container_to_a_larger_limit_and_back()
    {
        using var directory = new TempDirectory();
        using var container = new MemberContainer(SmallBytes);
        Assert.SkipWhen(container.Cgroup is null, $"The member would run with {container}");
        MemoryCgroup cgroup = container.Cgroup!;
        await using NodeProcess node =
            await NodeProcess.StartAsync(NodeProgram.Ours, container.Hold(new NodeSettings(directory["m1"])));
        using var connection = new SingleConnection(node);

        double small = await MustFollowAsync(connection, SmallBytes, inFlightMax => inFlightMax > 0);
        cgroup.LimitBytes = LargeBytes;
        await MustFollowAsync(connection, LargeBytes, inFlightMax => inFlightMax > small);
        cgroup.LimitBytes = SmallBytes;
        await MustFollowAsync(connection, SmallBytes, inFlightMax => inFlightMax == small);
        Assert.Equal(0, cgroup.OomKillCount);
    }

    // Writes and reads until the gauges fit the container, and returns the limit on bytes in flight.
    private static async Task<double> MustFollowAsync(
        SingleConnection connection, long containerBytes, Predicate<double> isInFlightMax)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        using var deadline = new CancellationTokenSource(FollowMax);
        while (true)
        {
            double? heap = await Metrics.ReadAsync(connection.Member.Url, "kv_node_memory_limit_bytes");
            double inFlight = await Metrics.ReadAsync(connection.Member.Url, "kv_node_bytes_in_flight_max") ?? 0;
            await MustServeAsync(connection);
            if (heap == containerBytes / 4 * 3 && isInFlightMax(inFlight))
                return inFlight;
            Assert.False(
                deadline.IsCancellationRequested,
                $"With {containerBytes} bytes, the heap's limit is '{heap}', and {inFlight} bytes may be in flight.");
            await timer.WaitForNextTickAsync();
        }
    }

    private static async Task MustServeAsync(SingleConnection connection)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = NumberedValue.Of(1, ValueBytes) };
        await connection.CallAsync<PutResponse>("KV/Put", put, deadline.Token);
        RangeResponse read =
            await connection.CallAsync<RangeResponse>("KV/Range", new RangeRequest { Key = put.Key }, deadline.Token);
        NumberedValue.Check(Assert.Single(read.Kvs).Value, ValueBytes);
    }
}
