using Etcdserverpb;
using Grpc.Core;
using Kv.Node.Tests.Housekeeping;
using Kv.Node.Tests.Store;
using Kv.Replication;
using Kv.Testing;

namespace Kv.Node.Tests.Calls;

/// <summary>The heap has room for one deletion of all keys, but not for two.</summary>
public sealed class DeniedDeletionTests
{
    private static readonly TxnRequest DeleteAll = Some.Txn(["-key kez"]);

    [Fact]
    public async Task A_denied_deletion_reserves_no_memory()
    {
        await using CallServer server = await StartAsync();
        Task denied = server.KeyValues.TxnAsync(DeleteAll, CallServer.As("u")).ResponseAsync;
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(() => denied.WaitAsync(Eventually.Deadline));
        Assert.Equal(StatusCode.PermissionDenied, thrown.StatusCode);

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

    private static async Task AssertDeletesAsync(CallServer server, Task deletion)
    {
        await server.ApplyNextAsync();
        await deletion.WaitAsync(Eventually.Deadline);
        Assert.Equal(0, server.World.Store.Kv.KeyCount);
    }

    private static async Task<CallServer> StartAsync()
    {
        CallServer server = await CallServer.StartAsync(heap: new ModelHeap(new ManualTime()) { LimitBytes = 8000 });
        server.Must(new() { Txn = Some.Txn(Some.Puts(100)) });
        server.TurnAuthOn();
        return server;
    }
}
