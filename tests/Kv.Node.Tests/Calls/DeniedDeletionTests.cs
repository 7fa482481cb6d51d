using Etcdserverpb;
using Grpc.Core;
using Kv.Memory;
using Kv.Node.Tests.Store;
using Kv.Replication;

namespace Kv.Node.Tests.Calls;

/// <summary>The heap is so small that deleting all keys needs a reservation.</summary>
public sealed class DeniedDeletionTests
{
    private static readonly TxnRequest DeleteAll = Some.Txn(["-key kez"]);

    private int _reservations;

    [Fact]
    public async Task A_denied_deletion_reserves_no_memory()
    {
        await using CallServer server = await StartAsync();
        Task denied = server.KeyValues.TxnAsync(DeleteAll, CallServer.As("u")).ResponseAsync;
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(() => denied.WaitAsync(Eventually.Deadline));
        Assert.Equal(StatusCode.PermissionDenied, thrown.StatusCode);
        Assert.Equal(0, _reservations);

        await AssertDeletesAsync(server, server.KeyValues.TxnAsync(DeleteAll, CallServer.As("root")).ResponseAsync);
    }

    [Fact]
    public async Task A_deletion_is_not_denied_because_this_member_lags()
    {
        await using CallServer server = await StartAsync();
        Task deletion = server.KeyValues.TxnAsync(DeleteAll, CallServer.As("u")).ResponseAsync;
        ReadBatch round = await server.NextRoundAsync();
        server.Must(new() { AuthDisable = new() }, "root");
        round.Finish(ReadOutcome.Confirmed);

        await AssertDeletesAsync(server, deletion);
    }

    private async Task AssertDeletesAsync(CallServer server, Task deletion)
    {
        await server.ApplyNextAsync();
        await deletion.WaitAsync(Eventually.Deadline);
        Assert.Equal((0, 1), (server.World.Store.Kv.KeyCount, _reservations));
    }

    private async Task<CallServer> StartAsync()
    {
        var memory = new MemoryBudget(heapBytes: 8000) { FitsHeap = _ => ++_reservations > 0 };
        CallServer server = await CallServer.StartAsync(memory: memory);
        server.Must(new() { Txn = Some.Txn(Some.Puts(100)) });
        server.TurnAuthOn();
        return server;
    }
}
