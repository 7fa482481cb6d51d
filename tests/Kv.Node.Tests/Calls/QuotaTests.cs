using Etcdserverpb;
using Grpc.Core;
using Kv.Node.Tests.Apply;
using Kv.Node.Tests.Store;
using Kv.Server;
using Kv.Store;

namespace Kv.Node.Tests.Calls;

/// <summary>When the quota is exceeded, requests that need space are rejected before they are proposed.</summary>
public sealed class QuotaTests
{
    private static readonly AlarmRequest NoSpace = new()
    {
        Action = AlarmRequest.Types.AlarmAction.Activate,
        Alarm = AlarmType.Nospace,
        MemberID = ApplyHarness.MemberId,
    };

    [Fact]
    public async Task The_first_write_over_quota_raises_the_alarm_and_all_puts_fail()
    {
        await using CallServer server = await CallServer.StartAsync(quotaBytes: 1);
        Task[] puts = [.. Enumerable.Range(0, 3).Select(_ => RefusesAsync(server.KeyValues.PutAsync(Some.Put("a"))))];
        Assert.Equal(NoSpace, (await server.ApplyNextAsync()).Alarm);
        await Task.WhenAll(puts);

        // Nothing else was proposed: the next entry is this delete, which needs no quota.
        Task<TxnResponse> deletion = server.KeyValues.TxnAsync(Some.Txn(["-a"])).ResponseAsync;
        Assert.NotNull((await server.ApplyNextAsync()).Txn);
        await deletion.WaitAsync(Eventually.Deadline);
    }

    /// <summary>Committed writes are applied even above the local quota, because all members must stay identical.
    /// </summary>
    [Fact]
    public async Task Writes_that_came_in_by_other_members_raise_the_alarm_too()
    {
        await using CallServer server = await CallServer.StartAsync(quotaBytes: 1);
        server.ApplyOfOthers(new() { DeleteRange = Some.Delete("a") });
        server.ApplyOfOthers(new() { Put = Some.Put("a") });
        Assert.Equal(2, server.World.Store.Kv.CurrentRevision);
        Assert.Equal(NoSpace, (await server.ApplyNextAsync()).Alarm);
        await RefusesAsync(server.KeyValues.PutAsync(Some.Put("a")));
    }

    [Fact]
    public async Task Puts_fail_while_the_alarm_is_active_even_with_free_space()
    {
        await using CallServer server = await CallServer.StartAsync();
        server.Must(new() { Alarm = NoSpace });
        await RefusesAsync(server.KeyValues.PutAsync(Some.Put("a")));
        await RefusesAsync(server.KeyValues.TxnAsync(Some.Txn(["-a", "+b"])));
        await RefusesAsync(server.Leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = 10 }));

        AlarmRequest disarm = NoSpace.Clone();
        disarm.Action = AlarmRequest.Types.AlarmAction.Deactivate;
        server.Must(new() { Alarm = disarm });
        Task<PutResponse> put = server.KeyValues.PutAsync(Some.Put("a")).ResponseAsync;
        Assert.NotNull((await server.ApplyNextAsync()).Put);
        await put.WaitAsync(Eventually.Deadline);
    }

    private static async Task RefusesAsync<T>(AsyncUnaryCall<T> call)
    {
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(() =>
            call.ResponseAsync.WaitAsync(Eventually.Deadline));
        Assert.Equal(GrpcErrors.ToStatus(KvError.NoSpace), thrown.Status);
    }
}
