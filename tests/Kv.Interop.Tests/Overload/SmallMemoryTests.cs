using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Client;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Overload;

/// <summary>Runs a member with the heap limit that the runtime would derive from a small container.</summary>
public sealed class SmallMemoryTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task A_burst_of_large_puts_is_shed_and_logged()
    {
        using var directory = new TempDirectory();
        await using NodeProcess node = await StartAsync(directory, heapBytes: 384 << 20);
        using var channel = new ClientChannel(node.Url);
        var kv = new KV.KVClient(channel);
        var put = new PutRequest { Key = Bytes("large"), Value = ByteString.CopyFrom(new byte[1_400_000]) };

        Assert.Contains(false, await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => TryPutAsync(kv, put))));
        for (int count = 0; count < 300; count++)
            Assert.True(await TryPutAsync(kv, put)); // together more than the heap
        Assert.True(await node.WaitForOutputAsync($"\"heap-limit-bytes\":{384 << 20}", WaitTimeout));
    }

    [Theory]
    [InlineData("10000000")]
    [InlineData("0x10000000")]
    [InlineData("0X0000000010000000")]
    public async Task A_heap_limit_takes_effect_with_or_without_its_prefix(string limit)
    {
        using var directory = new TempDirectory();
        var settings = new NodeSettings(directory.Path)
        {
            Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = limit },
        };

        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, settings);

        await Metrics.WaitForAsync(node.Url, "kv_node_memory_limit_bytes", 256 << 20);
    }

    [Fact]
    public async Task Keys_that_fill_the_memory_stop_writes_until_they_are_deleted()
    {
        using var directory = new TempDirectory();
        await using NodeProcess node = await StartAsync(directory, heapBytes: 128 << 20);
        using var channel = new ClientChannel(node.Url);
        var kv = new KV.KVClient(channel);
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;

        // At the threshold, a member has room again when it frees the buffers of its last writes. Then it is refilled.
        string padding = new('x', 8000);
        string[] missing;
        int count = 0;
        do
        {
            while (await TryPutAsync(kv, new PutRequest { Key = Bytes($"{count:d5}{padding}") }))
                Assert.InRange(++count, 0, 20_000);
            missing = await FindMissingReportsAsync(node, channel);
        }
        while (missing.Length > 0 && await TryPutAsync(kv, new PutRequest { Key = Bytes($"{count++:d5}{padding}") }));
        Assert.Empty(missing);
        Assert.True(await node.WaitForOutputAsync("memory is nearly full", WaitTimeout));
        await PutAllAsync(kv, [new PutRequest { Key = Bytes("compact_rev_key"), Value = Bytes("0") }]);

        long revision = 0;
        for (int end = 100; end <= 5000; end += 100)
        {
            var delete = new DeleteRangeRequest { Key = Bytes("0"), RangeEnd = Bytes($"{end:d5}") };
            revision = (await kv.DeleteRangeAsync(delete, cancellationToken: cancellationToken)).Header.Revision;
        }

        await kv.CompactAsync(new CompactionRequest { Revision = revision }, cancellationToken: cancellationToken);
        await Metrics.WaitForAsync(node.Url, "kv_node_memory_full", 0);
        Assert.True(await node.WaitForOutputAsync("memory is available again", WaitTimeout));
    }

    [Fact]
    public async Task A_deletion_that_would_exhaust_the_heap_is_rejected_and_a_smaller_one_works()
    {
        using var directory = new TempDirectory();
        await using NodeProcess node = await StartAsync(directory, heapBytes: 128 << 20);
        using var channel = new ClientChannel(node.Url);
        var kv = new KV.KVClient(channel);
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;
        string prefix = new('x', 2000); // the index stores it once for many keys, but each tombstone has a copy
        foreach (int[] keys in Enumerable.Range(10_000, 60_000).Chunk(128))
            await PutAllAsync(kv, keys.Select(key => new PutRequest { Key = Bytes($"{prefix}{key}") }));

        var delete = new DeleteRangeRequest { Key = Bytes("x"), RangeEnd = Bytes("y") };
        var txn = new TxnRequest { Success = { new RequestOp { RequestDeleteRange = delete } } };
        await AssertRejectedAsync(kv.DeleteRangeAsync(delete, cancellationToken: cancellationToken).ResponseAsync);
        await AssertRejectedAsync(kv.TxnAsync(txn, cancellationToken: cancellationToken).ResponseAsync);
        Assert.True(await node.WaitForOutputAsync("\"keys\":60000", WaitTimeout));

        delete.RangeEnd = Bytes($"{prefix}2");
        Assert.Equal(10_000, (await kv.DeleteRangeAsync(delete, cancellationToken: cancellationToken)).Deleted);
    }

    [Fact]
    public async Task A_large_lease_is_revoked_and_its_watcher_gets_every_event()
    {
        const int KeyCount = 250_000;
        using var directory = new TempDirectory();
        await using NodeProcess node = await StartAsync(directory, heapBytes: 96 << 20);
        using var channel = new ClientChannel(node.Url, new GrpcChannelOptions { MaxReceiveMessageSize = null });
        var kv = new KV.KVClient(channel);
        var leases = new Lease.LeaseClient(channel);
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;
        await leases.LeaseGrantAsync(
            new LeaseGrantRequest { ID = 7, TTL = 3600 }, cancellationToken: cancellationToken);
        foreach (int[] keys in Enumerable.Range(0, KeyCount).Chunk(2000))
            await PutAllAsync(kv, keys.Select(key => new PutRequest { Key = Bytes($"/worker-{key:d20}"), Lease = 7 }));

        using var watch = new Watch.WatchClient(channel).Watch(deadline: DateTime.UtcNow + WaitTimeout);
        var create = new WatchCreateRequest { Key = Bytes("/"), RangeEnd = Bytes("0"), PrevKv = true };
        await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = create }, cancellationToken);
        Assert.True(await watch.ResponseStream.MoveNext(cancellationToken));
        await leases.LeaseRevokeAsync(new LeaseRevokeRequest { ID = 7 }, cancellationToken: cancellationToken);
        Assert.True(await watch.ResponseStream.MoveNext(cancellationToken));
        Assert.Equal(KeyCount, watch.ResponseStream.Current.Events.Count(deletion => deletion.PrevKv is not null));

        await node.KillAsync();
        await using NodeProcess again = await StartAsync(directory, heapBytes: 96 << 20);
        using var next = new ClientChannel(again.Url);
        var all = new RangeRequest { Key = create.Key, RangeEnd = create.RangeEnd, CountOnly = true };
        Assert.Equal(0, (await new KV.KVClient(next).RangeAsync(all, cancellationToken: cancellationToken)).Count);
    }

    private static async Task PutAllAsync(KV.KVClient kv, IEnumerable<PutRequest> puts) => await kv.TxnAsync(
        new TxnRequest { Success = { puts.Select(put => new RequestOp { RequestPut = put }) } },
        deadline: DateTime.UtcNow + WaitTimeout);

    /// <summary>Returns the reports that do not say that the member is full.</summary>
    private static async Task<string[]> FindMissingReportsAsync(NodeProcess node, ClientChannel channel)
    {
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;
        using var http = new HttpClient { BaseAddress = node.Url };
        using HttpResponseMessage health = await http.GetAsync("/health", cancellationToken);
        StatusResponse status = await new Maintenance.MaintenanceClient(channel)
            .StatusAsync(new StatusRequest(), cancellationToken: cancellationToken);
        (string Report, string Expected)[] reports =
        [
            (await health.Content.ReadAsStringAsync(cancellationToken), "MEMORY FULL"),
            (status.Errors.SingleOrDefault(""), "etcdserver: memory is nearly full, so writes are rejected"),
            (await http.GetStringAsync("/metrics", cancellationToken), "kv_node_memory_full 1"),

            // This call must succeed, because an operator's probes must keep a full member in its Service.
            (await http.GetStringAsync("/readyz", cancellationToken), "[!]writable"),
        ];
        return
        [
            .. reports.Where(each => !each.Report.Contains(each.Expected, StringComparison.Ordinal))
                .Select(each => each.Expected),
        ];
    }

    private static async Task AssertRejectedAsync(Task call) =>
        Assert.Equal(StatusCode.ResourceExhausted, (await Assert.ThrowsAsync<RpcException>(() => call)).StatusCode);

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private static Task<NodeProcess> StartAsync(TempDirectory directory, long heapBytes) =>
        NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(directory.Path)
        {
            Extra = ["--unsafe-no-fsync", "--max-txn-ops=2000"],
            Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = $"{heapBytes:x}" },
        });

    private static async Task<bool> TryPutAsync(KV.KVClient kv, PutRequest put)
    {
        try
        {
            await kv.PutAsync(put, deadline: DateTime.UtcNow + WaitTimeout);
            return true;
        }
        catch (RpcException refused) when (refused.StatusCode == StatusCode.ResourceExhausted)
        {
            return false;
        }
    }
}
