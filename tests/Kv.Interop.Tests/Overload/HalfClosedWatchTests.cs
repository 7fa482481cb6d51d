using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.WellBehaved;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Overload;

/// <summary>Half-closes watch streams and never resets them, as jetcd does. The member has the heap of a 512 MiB
/// container.</summary>
public sealed class HalfClosedWatchTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(90);
    private static readonly ByteString Key = ByteString.CopyFromUtf8("k");

    [Fact]
    public async Task A_connection_can_still_watch_and_put_after_seven_thousand_closed_watchers()
    {
        using var directory = new TempDirectory();
        await using NodeProcess node = await StartAsync(directory);
        using var connection = new SingleConnection(node);
        using var deadline = new CancellationTokenSource(WaitTimeout);

        foreach (int[] batch in Enumerable.Range(0, 7000).Chunk(100))
            await Task.WhenAll(batch.Select(_ => HalfClosingClient.WatchAndCloseAsync(connection, deadline.Token)));
        for (int count = 0; count < 10; count++)
            await connection.CallAsync<PutResponse>("KV/Put", new PutRequest { Key = Key }, deadline.Token);
    }

    /// <summary>etcd keeps such a stream until its connection closes.</summary>
    [Fact]
    public async Task A_half_closed_stream_without_watchers_ends_with_a_status()
    {
        using var directory = new TempDirectory();
        await using NodeProcess node = await StartAsync(directory);
        using var connection = new SingleConnection(node);
        using var deadline = new CancellationTokenSource(WaitTimeout);

        Task<RawAnswer> end = await HalfClosingClient.WatchAndCloseAsync(connection, deadline.Token);
        Assert.InRange((await end.WaitAsync(TimeSpan.FromSeconds(60))).Code, 0, int.MaxValue);
    }

    [Fact]
    public async Task A_watcher_on_a_half_closed_stream_gets_its_events()
    {
        using var directory = new TempDirectory();
        await using NodeProcess node = await StartAsync(directory);
        using var connection = new SingleConnection(node);
        using var deadline = new CancellationTokenSource(WaitTimeout);
        using OpenCall call = connection.Open("Watch/Watch");
        await call.SendAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Key } }, deadline.Token);
        call.HalfClose();
        Assert.True((await call.ReadAsync<WatchResponse>(deadline.Token)).Created);

        for (int version = 1; version <= 10; version++)
        {
            await connection.CallAsync<PutResponse>("KV/Put", new PutRequest { Key = Key }, deadline.Token);
            WatchResponse response = await call.ReadAsync<WatchResponse>(deadline.Token);
            Assert.Equal(version, Assert.Single(response.Events).Kv.Version);
        }
    }

    private static Task<NodeProcess> StartAsync(TempDirectory directory) => NodeProcess.StartAsync(
        NodeProgram.Ours, MemberContainer.LimitHeap(new NodeSettings(directory["m1"]), 512 << 20));
}
