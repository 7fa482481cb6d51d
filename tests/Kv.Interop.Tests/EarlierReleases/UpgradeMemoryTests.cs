using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.EarlierReleases;

/// <summary>Fills a member of 10.4.0 until its memory is full, and upgrades it without giving it more. That release
/// needed the least memory for each row, because it had no list of rows.</summary>
[OutsideGate("RowListTests limits what the list of rows takes from the heap.")]
public sealed class UpgradeMemoryTests : IDisposable
{
    private const string Release = "e0686520";
    private const long HeapBytes = 128 << 20;
    private const int BatchKeys = 1000;
    private const int HistoryKeys = 1400;

    private readonly TempDirectory _folder = new();
    private readonly NodeSettings _settings;
    private int _batchesSent;

    public UpgradeMemoryTests() => _settings = new NodeSettings(_folder.Path)
    {
        Extra = ["--unsafe-no-fsync", $"--max-txn-ops={BatchKeys}", "--snapshot-count=20"],
        Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = $"{HeapBytes:x}" },
    };

    /// <summary>The kinds of rows that a store can consist of.</summary>
    public enum Rows
    {
        LiveKeys,
        History,
        DeletedKeys,
    }

    /// <summary>Each number of batches fills about two thirds of the earlier release's heap.</summary>
    [Theory]
    [InlineData(Rows.LiveKeys, 1300)]
    [InlineData(Rows.History, 3300)]
    [InlineData(Rows.DeletedKeys, 2600)]
    public async Task A_store_that_took_writes_still_takes_them(Rows rows, int batches)
    {
        await using (NodeProcess earlier = await StartEarlierAsync())
            Assert.Equal(batches, await WriteUntilRefusedAsync(earlier, rows, batches));

        await using NodeProcess upgraded = await NodeProcess.StartAsync(NodeProgram.Ours, _settings);

        // These writes leave enough garbage to make the member measure its heap.
        using var channel = new ClientChannel(upgraded.Url);
        var put = new PutRequest { Key = KeyOf(0), Value = ByteString.CopyFrom(new byte[100_000]) };
        for (int count = 0; count < 1000; count++)
            await new KV.KVClient(channel).PutAsync(put, deadline: DateTime.UtcNow.AddMinutes(1));
        await Metrics.WaitForAsync(upgraded.Url, "kv_node_memory_full", 0);
    }

    [Theory]
    [InlineData(Rows.LiveKeys)]
    [InlineData(Rows.History)]
    [InlineData(Rows.DeletedKeys)]
    public async Task A_full_store_still_starts_and_can_be_compacted(Rows rows)
    {
        await using (NodeProcess earlier = await StartEarlierAsync())
            Assert.InRange(await WriteUntilRefusedAsync(earlier, rows, batchesMax: 10_000), 1000, 9999);

        await using NodeProcess upgraded = await NodeProcess.StartAsync(NodeProgram.Ours, _settings);

        using var channel = new ClientChannel(upgraded.Url);
        var kv = new KV.KVClient(channel);
        DateTime deadline = DateTime.UtcNow.AddMinutes(2);
        RangeResponse any = await kv.RangeAsync(new RangeRequest { Key = KeyOf(0) }, deadline: deadline);
        Assert.InRange(any.Header.Revision, _batchesSent, _batchesSent + 1);
        await kv.CompactAsync(new() { Revision = any.Header.Revision, Physical = true }, deadline: deadline);
    }

    public void Dispose() => _folder.Dispose();

    private static ByteString KeyOf(int number) => ByteString.CopyFromUtf8($"/registry/pods/{number:d8}");

    private static TxnRequest CreateBatch(Rows rows, int batch)
    {
        // Every second batch deletes the keys that the batch before it has created.
        int firstKey = (rows == Rows.DeletedKeys ? batch / 2 : batch) * BatchKeys;
        if (rows == Rows.DeletedKeys && batch % 2 == 1)
        {
            var deletion = new DeleteRangeRequest { Key = KeyOf(firstKey), RangeEnd = KeyOf(firstKey + BatchKeys) };
            return new TxnRequest { Success = { new RequestOp { RequestDeleteRange = deletion } } };
        }

        IEnumerable<PutRequest> puts = Enumerable.Range(firstKey, BatchKeys)
            .Select(number => new PutRequest { Key = KeyOf(rows == Rows.History ? number % HistoryKeys : number) });
        return new TxnRequest { Success = { puts.Select(put => new RequestOp { RequestPut = put }) } };
    }

    private async Task<NodeProcess> StartEarlierAsync() =>
        await NodeProcess.StartAsync(await NodeProgram.OfReleaseAsync(Release), _settings);

    /// <summary>Returns the number of batches that the member has taken, and then stops the member.</summary>
    private async Task<int> WriteUntilRefusedAsync(NodeProcess node, Rows rows, int batchesMax)
    {
        using var channel = new ClientChannel(node.Url);
        var kv = new KV.KVClient(channel);
        try
        {
            for (; _batchesSent < batchesMax; _batchesSent++)
                await kv.TxnAsync(CreateBatch(rows, _batchesSent), deadline: DateTime.UtcNow.AddMinutes(1));
        }
        catch (RpcException refused) when (refused.StatusCode == StatusCode.ResourceExhausted)
        {
            // The member's memory is full.
        }

        await node.StopAsync();
        return _batchesSent;
    }
}
