using Etcdserverpb;
using Grpc.Core;
using Kv.Memory;
using Kv.Node.Tests.Store;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests calls while another client holds all the memory for responses.</summary>
public sealed class ResponseMemoryTests
{
    private const int KeyCount = 2000;

    private readonly MemoryBudget _budget = new(heapBytes: 64 << 20);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_read_waits_for_memory_and_then_gets_every_key(bool isTxn)
    {
        await using CallServer server = await StartAsync();
        Action release = HoldAll();
        var all = new RangeRequest { Key = "key".Bytes(), RangeEnd = "kez".Bytes(), Serializable = true };
        Task<RangeResponse> reading = ReadAsync();
        await Eventually.HoldsAsync(() => _budget.Responses.WaitingCount == 1, "the read waits");

        release();
        Assert.Equal(KeyCount, (await reading.WaitAsync(Eventually.Deadline)).Kvs.Count);
        await AssertReleasedAsync(server);

        async Task<RangeResponse> ReadAsync() => isTxn
            ? (await server.KeyValues.TxnAsync(Some.Txn([Some.Op(all)]))).Responses[0].ResponseRange
            : await server.KeyValues.RangeAsync(all);
    }

    [Fact]
    public async Task A_large_stored_value_is_sent_without_any_memory()
    {
        await using CallServer server = await StartAsync();
        server.World.Put("large", new string('v', 900_000));
        server.World.Store.Backend.ForceCommit();
        HoldAll();

        RangeResponse found = await server.KeyValues
            .RangeAsync(new RangeRequest { Key = "large".Bytes(), Serializable = true }).ResponseAsync
            .WaitAsync(Eventually.Deadline);
        Assert.Equal(new string('v', 900_000), found.Kvs[0].Value.ToStringUtf8());
    }

    [Fact]
    public async Task A_write_waits_for_the_memory_of_its_response_before_it_is_proposed()
    {
        await using CallServer server = await StartAsync();
        Action release = HoldAll();
        var delete = new DeleteRangeRequest { Key = "key".Bytes(), RangeEnd = "kez".Bytes(), PrevKv = true };
        Task<TxnResponse> deleting = server.KeyValues.TxnAsync(Some.Txn([Some.Op(delete)])).ResponseAsync;
        await Eventually.HoldsAsync(() => _budget.Responses.WaitingCount == 1, "the write waits");

        release();
        await server.ApplyNextAsync(meanwhile: () => release = HoldAll());
        TxnResponse deleted = await deleting.WaitAsync(Eventually.Deadline);
        Assert.Equal(KeyCount, deleted.Responses[0].ResponseDeleteRange.PrevKvs.Count);
        release();
        await AssertReleasedAsync(server);
    }

    [Fact]
    public async Task Only_a_put_that_returns_a_value_waits_for_memory()
    {
        await using CallServer server = await StartAsync();
        server.World.Put("large", new string('v', 900_000));
        Action release = HoldAll();
        _budget.Responses.BytesMax--;
        Task<PutResponse> replacing =
            server.KeyValues.PutAsync(new PutRequest { Key = "large".Bytes(), PrevKv = true }).ResponseAsync;
        await Eventually.HoldsAsync(() => _budget.Responses.WaitingCount == 1, "the put waits");

        Task plain = server.KeyValues.PutAsync(Some.Put("plain")).ResponseAsync;
        Assert.Equal("plain", (await server.ApplyNextAsync()).Put.Key.ToStringUtf8());
        await plain.WaitAsync(Eventually.Deadline);
        release();
        await server.ApplyNextAsync();
        Assert.Equal(900_000, (await replacing.WaitAsync(Eventually.Deadline)).PrevKv.Value.Length);
    }

    [Fact]
    public async Task A_write_whose_response_exceeds_the_largest_message_is_not_proposed()
    {
        await using CallServer server = await StartAsync();
        for (int number = 0; number < 20; number++)
            server.World.Put($"large{number}", new string('v', 1_000_000));
        TxnRequest txn = Some.Txn(["+written", .. Enumerable.Repeat("=large largf", 120)]);

        RpcException refused = await Assert.ThrowsAsync<RpcException>(
            () => server.KeyValues.TxnAsync(txn).ResponseAsync.WaitAsync(Eventually.Deadline));
        Assert.Contains("larger than max", refused.Status.Detail);
        await AssertReleasedAsync(server);
    }

    private async Task<CallServer> StartAsync()
    {
        CallServer server = await CallServer.StartAsync(memory: _budget);
        server.Must(new() { Txn = Some.Txn(Some.Puts(KeyCount)) });
        return server;
    }

    private Action HoldAll()
    {
        MemoryShare other = new MemoryAccount(_budget).Responses;
        other.Add(_budget.Responses.BytesMax);
        return () => other.Add(-other.Bytes);
    }

    private async Task AssertReleasedAsync(CallServer server)
    {
        server.World.Put("later");
        server.World.Store.Backend.ForceCommit();
        await Eventually.HoldsAsync(
            () => _budget.Responses.AllBytes == 0 && server.World.Store.Backend.OpenReadCount == 1, "nothing is held");
    }
}
