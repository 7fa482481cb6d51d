using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Grpc.Client;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Overload;

/// <summary>Runs a member with the heap limit that the runtime would derive from a small container.</summary>
public sealed class SmallMemoryTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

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
        Assert.True(await node.WaitForOutputAsync($"\"heap-limit-bytes\":{384 << 20}", Patience));
    }

    [Fact]
    public async Task Keys_that_fill_the_memory_stop_writes_until_they_are_deleted()
    {
        using var directory = new TempDirectory();
        await using NodeProcess node = await StartAsync(directory, heapBytes: 128 << 20);
        using var channel = new ClientChannel(node.Url);
        var kv = new KV.KVClient(channel);
        CancellationToken cancelled = TestContext.Current.CancellationToken;

        string padding = new('x', 8000);
        for (int count = 0; await TryPutAsync(kv, new PutRequest { Key = Bytes($"{count:d5}{padding}") }); count++)
            Assert.InRange(count, 0, 20_000);
        Assert.True(await node.WaitForOutputAsync("memory is nearly full", Patience));

        long revision = 0;
        for (int end = 100; end <= 5000; end += 100)
        {
            var delete = new DeleteRangeRequest { Key = Bytes("0"), RangeEnd = Bytes($"{end:d5}") };
            revision = (await kv.DeleteRangeAsync(delete, cancellationToken: cancelled)).Header.Revision;
        }

        await kv.CompactAsync(new CompactionRequest { Revision = revision }, cancellationToken: cancelled);
        Assert.True(await node.WaitForOutputAsync("memory is available again", Patience));
    }

    [Fact]
    public async Task A_deletion_that_would_exhaust_the_heap_is_rejected_and_a_smaller_one_works()
    {
        using var directory = new TempDirectory();
        await using NodeProcess node = await StartAsync(directory, heapBytes: 128 << 20);
        using var channel = new ClientChannel(node.Url);
        var kv = new KV.KVClient(channel);
        CancellationToken cancelled = TestContext.Current.CancellationToken;
        foreach (int[] keys in Enumerable.Range(100_000, 500_000).Chunk(128))
        {
            var puts = keys.Select(key => new RequestOp { RequestPut = new PutRequest { Key = Bytes($"{key}") } });
            await kv.TxnAsync(new TxnRequest { Success = { puts } }, cancellationToken: cancelled);
        }

        var delete = new DeleteRangeRequest { Key = Bytes("1"), RangeEnd = Bytes("9") };
        var txn = new TxnRequest { Success = { new RequestOp { RequestDeleteRange = delete } } };
        await AssertRejectedAsync(kv.DeleteRangeAsync(delete, cancellationToken: cancelled).ResponseAsync);
        await AssertRejectedAsync(kv.TxnAsync(txn, cancellationToken: cancelled).ResponseAsync);
        Assert.True(await node.WaitForOutputAsync("\"keys\":500000", Patience));

        delete.RangeEnd = Bytes("15");
        Assert.Equal(50_000, (await kv.DeleteRangeAsync(delete, cancellationToken: cancelled)).Deleted);
    }

    private static async Task AssertRejectedAsync(Task call) =>
        Assert.Equal(StatusCode.ResourceExhausted, (await Assert.ThrowsAsync<RpcException>(() => call)).StatusCode);

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private static Task<NodeProcess> StartAsync(TempDirectory directory, long heapBytes) =>
        NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(directory.Path)
        {
            Extra = ["--unsafe-no-fsync"],
            Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = $"{heapBytes:x}" },
        });

    private static async Task<bool> TryPutAsync(KV.KVClient kv, PutRequest put)
    {
        try
        {
            await kv.PutAsync(put, deadline: DateTime.UtcNow + Patience);
            return true;
        }
        catch (RpcException refused) when (refused.StatusCode == StatusCode.ResourceExhausted)
        {
            return false;
        }
    }
}
