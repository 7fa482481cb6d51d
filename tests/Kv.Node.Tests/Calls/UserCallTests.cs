using Etcdserverpb;
using Grpc.Core;
using Kv.Node.Tests.Store;
using Kv.Replication;
using Kv.Server;
using Kv.Server.Tokens;
using Kv.Store;
using Kv.Testing;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests permission checks that happen only in the gRPC handlers, not at apply time. User "u" can read and
/// write ["a", "c").</summary>
public sealed class UserCallTests
{
    private const long OwnLease = 11;
    private const long ForeignLease = 12;

    /// <summary>This member may lag, but must honor a grant that another member acknowledged before the read arrived.
    /// </summary>
    [Theory]
    [InlineData("range")]
    [InlineData("txn")]
    [InlineData("stream")]
    public async Task A_permission_granted_on_another_member_applies_to_later_reads(string call)
    {
        await using CallServer server = await StartAsync();
        server.Must(new() { AuthUserRevokeRole = new() { Name = "u", Role = "role" } }, "root");
        Task answer = CallAsync(server, call);
        ReadBatch round = await server.NextRoundAsync();
        server.Must(new() { AuthUserGrantRole = new() { User = "u", Role = "role" } }, "root");
        round.Finish(ReadOutcome.Confirmed);
        await answer.WaitAsync(Eventually.Deadline);
    }

    /// <summary>A caller that was authorized before an auth change must not receive data that may now be forbidden.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_range_stream_fails_midway_only_if_its_own_right_is_revoked(bool isRevoked)
    {
        const int Keys = 400;
        await using CallServer server = await CallServer.StartAsync();
        for (int key = 0; key < Keys; key++)
            Assert.Equal(KvError.None, server.World.Put($"a{key}", new string('v', 64 * 1024)));
        server.TurnAuthOn();
        using AsyncServerStreamingCall<RangeStreamResponse> stream =
            server.KeyValues.RangeStream(Some.Range("a", "b"), CallServer.As("u"));
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
        Assert.True(await stream.ResponseStream.MoveNext().WaitAsync(Eventually.Deadline));
        server.Must(new() { AuthRoleAdd = new() { Name = "another" } }, "root");
        server.Time.Advance(TimeSpan.FromHours(1));
        if (!isRevoked)
        {
            Assert.True(await stream.ResponseStream.ReadAllAsync().CountAsync() > 1);
            return;
        }

        server.Must(new() { AuthRoleDelete = new() { Role = "role" } }, "root");
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(
            async () => await stream.ResponseStream.ReadAllAsync().CountAsync());
        Assert.Equal(GrpcErrors.ToStatus(KvError.PermissionDenied), thrown.Status);
    }

    /// <summary>This member may lag: another member may have acknowledged AuthEnable before the read arrived.
    /// </summary>
    [Theory]
    [InlineData("range")]
    [InlineData("txn")]
    [InlineData("stream")]
    [InlineData("lease")]
    public async Task An_anonymous_read_fails_if_auth_is_enabled_meanwhile(string call)
    {
        await using CallServer server = await CallServer.StartAsync();
        server.Must(new() { LeaseGrant = new() { ID = OwnLease, TTL = 60 } });
        Assert.Equal(KvError.None, server.World.Put("a", "secret", OwnLease));
        Task answer = CallAsync(server, call, asUser: false);
        ReadBatch round = await server.NextRoundAsync();
        server.TurnAuthOn();
        round.Finish(ReadOutcome.Confirmed);
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(() => answer.WaitAsync(Eventually.Deadline));
        Assert.Equal(GrpcErrors.ToStatus(KvError.UserEmpty), thrown.Status);
    }

    /// <summary>The order is etcd's: validate the request, wait for the read index, then check permissions.</summary>
    [Fact]
    public async Task A_forbidden_read_is_rejected_after_the_ReadIndex_round()
    {
        await using CallServer server = await StartAsync();
        await RefusesAsync(KvError.EmptyKey, server.KeyValues.RangeAsync(new RangeRequest(), CallServer.As("nobody")));
        await AskedAsync(KvError.PermissionDenied, Some.Range("z"), CallServer.As("u"));
        await AskedAsync(KvError.PermissionDenied, Some.Range("a", "d"), CallServer.As("u"));
        await AskedAsync(KvError.PermissionDenied, Some.Range("a", "\0"), CallServer.As("u"));
        await AskedAsync(KvError.UserEmpty, Some.Range("a"), []);
        await AskedAsync(KvError.InvalidAuthToken, Some.Range("a"), CallServer.As("nobody"));

        async Task AskedAsync(KvError error, RangeRequest range, Metadata user)
        {
            AsyncUnaryCall<RangeResponse> call = server.KeyValues.RangeAsync(range, user);
            (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
            await RefusesAsync(error, call);
        }
    }

    /// <summary>Renewing a lease also keeps its keys alive, so it requires write permission on them.</summary>
    [Fact]
    public async Task Renewing_a_lease_requires_write_permission_on_its_keys()
    {
        await using CallServer server = await StartAsync();
        Task<long> own = KeepAliveAsync(server, OwnLease, "u");
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed); // later calls reuse this
        Assert.Equal(60, await own);
        Assert.Equal(60, await KeepAliveAsync(server, ForeignLease, "root"));
        Task<long> foreign = KeepAliveAsync(server, ForeignLease, "u");
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(() => foreign);
        Assert.Equal(GrpcErrors.ToStatus(KvError.PermissionDenied), thrown.Status);
    }

    [Fact]
    public async Task A_role_granted_on_another_member_applies_to_a_renewal()
    {
        await using CallServer server = await StartAsync();
        Task<long> renewal = KeepAliveAsync(server, ForeignLease, "u");
        ReadBatch round = await server.NextRoundAsync();
        server.Must(new() { AuthUserGrantRole = new() { User = "u", Role = "root" } }, "root");
        round.Finish(ReadOutcome.Confirmed);
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed); // confirms the leadership
        Assert.Equal(60, await renewal);
    }

    [Theory]
    [InlineData("put")]
    [InlineData("delete")]
    [InlineData("revoke")]
    [InlineData("compact")]
    public async Task A_write_is_proposed_only_if_it_is_allowed_once_this_member_has_caught_up(string call)
    {
        await using CallServer server = await StartAsync();
        Task denied = WriteAsync();
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(() => denied.WaitAsync(Eventually.Deadline));
        Assert.Equal(GrpcErrors.ToStatus(KvError.PermissionDenied), thrown.Status);

        Task granted = WriteAsync();
        ReadBatch round = await server.NextRoundAsync();
        server.Must(new() { AuthUserGrantRole = new() { User = "u", Role = "root" } }, "root");
        round.Finish(ReadOutcome.Confirmed);
        Assert.Equal(server.World.Store.Auth.Revision, (await server.ApplyNextAsync()).Header.AuthRevision);
        await granted.WaitAsync(Eventually.Deadline);

        Task WriteAsync() => call switch
        {
            "put" => server.KeyValues.PutAsync(Some.Put("z", "v", 0), CallServer.As("u")).ResponseAsync,
            "delete" => server.KeyValues.TxnAsync(Some.Txn(["-x y"]), CallServer.As("u")).ResponseAsync,
            "revoke" => server.Leases.LeaseRevokeAsync(new() { ID = ForeignLease }, CallServer.As("u")).ResponseAsync,
            _ => server.KeyValues.CompactAsync(new() { Revision = 2 }, CallServer.As("u")).ResponseAsync,
        };
    }

    [Theory]
    [InlineData(4, true)]
    [InlineData(6, false)]
    public async Task Renewals_keep_their_token_alive_and_go_on_if_it_expires(int pauseMinutes, bool isTokenAlive)
    {
        await using CallServer server = await StartAsync();
        server.Must(new() { LeaseGrant = new() { ID = 13, TTL = 3600 } });
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call =
            server.Leases.LeaseKeepAlive(CallServer.As("u"));
        for (int renewal = 0; renewal < 3; renewal++)
        {
            await call.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = 13 });
            (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
            Assert.True(await call.ResponseStream.MoveNext().WaitAsync(Eventually.Deadline));
            Assert.Equal(3600, call.ResponseStream.Current.TTL);
            server.Time.Advance(TimeSpan.FromMinutes(pauseMinutes));
        }

        Task status = server.Users.AuthStatusAsync(new(), CallServer.As("u")).ResponseAsync;
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
        Assert.Equal(isTokenAlive, await Record.ExceptionAsync(() => status) is null);
    }

    [Fact]
    public async Task The_status_of_authentication_includes_a_change_that_another_member_has_acknowledged()
    {
        await using CallServer server = await StartAsync();
        Task<AuthStatusResponse> status = server.Users.AuthStatusAsync(new()).ResponseAsync;
        ReadBatch round = await server.NextRoundAsync();

        server.Must(new() { AuthDisable = new() }, "root");
        round.Finish(ReadOutcome.Confirmed);

        Assert.False((await status.WaitAsync(Eventually.Deadline)).Enabled);
    }

    [Fact]
    public async Task A_member_without_a_quorum_reports_its_own_status_of_authentication()
    {
        await using CallServer server = await StartAsync();
        Task<AuthStatusResponse> status = server.Users.AuthStatusAsync(new()).ResponseAsync;
        await server.NextRoundAsync();

        server.Time.Advance(await server.Time.WaitForTimerAsync(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2)));

        Assert.True((await status.WaitAsync(Eventually.Deadline)).Enabled);
    }

    [Fact]
    public async Task Listing_leases_requires_read_permission_on_their_keys()
    {
        await using CallServer server = await StartAsync();
        var request = new LeaseLeasesRequest();
        AsyncUnaryCall<LeaseLeasesResponse> denied = server.Leases.LeaseLeasesAsync(request, CallServer.As("u"));
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
        await RefusesAsync(KvError.PermissionDenied, denied);
        Assert.Equal(2, (await server.Leases.LeaseLeasesAsync(request, CallServer.As("root"))).Leases.Count);

        AsyncUnaryCall<LeaseLeasesResponse> granted = server.Leases.LeaseLeasesAsync(request, CallServer.As("u"));
        ReadBatch round = await server.NextRoundAsync();
        server.Must(new() { AuthUserGrantRole = new() { User = "u", Role = "root" } }, "root");
        round.Finish(ReadOutcome.Confirmed);
        Assert.Equal(2, (await granted).Leases.Count);
    }

    [Fact]
    public async Task Listing_the_keys_of_a_lease_requires_read_permission()
    {
        await using CallServer server = await StartAsync();
        foreach ((long id, bool may) in (IEnumerable<(long, bool)>)[(OwnLease, true), (ForeignLease, false)])
        {
            var request = new LeaseTimeToLiveRequest { ID = id, Keys = true };
            AsyncUnaryCall<LeaseTimeToLiveResponse> call =
                server.Leases.LeaseTimeToLiveAsync(request, CallServer.As("u"));
            (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
            if (may)
                Assert.Single((await call).Keys);
            else
                await RefusesAsync(KvError.PermissionDenied, call);
        }
    }

    /// <summary>A token expires five minutes after its last use, as in etcd.</summary>
    [Fact]
    public void A_token_lives_for_as_long_as_it_is_used()
    {
        var time = new ManualTime();
        var tokens = new SimpleTokens(time, TimeSpan.FromMinutes(5));
        tokens.Add("token", "u");
        for (int use = 0; use < 3; use++)
        {
            time.Advance(TimeSpan.FromMinutes(4));
            Assert.Equal("u", tokens.Find("token"));
        }

        time.Advance(TimeSpan.FromMinutes(5) + TimeSpan.FromTicks(1));
        Assert.Null(tokens.Find("token"));
    }

    private static async Task<CallServer> StartAsync()
    {
        CallServer server = await CallServer.StartAsync();
        server.Must(new() { LeaseGrant = new() { ID = OwnLease, TTL = 60 } });
        server.Must(new() { LeaseGrant = new() { ID = ForeignLease, TTL = 60 } });
        Assert.Equal(KvError.None, server.World.Put("a", lease: OwnLease));
        Assert.Equal(KvError.None, server.World.Put("z", lease: ForeignLease));
        server.TurnAuthOn();
        return server;
    }

    private static async Task CallAsync(CallServer server, string call, bool asUser = true)
    {
        Metadata user = asUser ? CallServer.As("u") : [];
        switch (call)
        {
            case "range":
                await server.KeyValues.RangeAsync(Some.Range("a"), user);
                break;
            case "txn":
                await server.KeyValues.TxnAsync(Some.Txn(["=a"]), user);
                break;
            case "lease":
                var lease = new LeaseTimeToLiveRequest { ID = OwnLease, Keys = true };
                await server.Leases.LeaseTimeToLiveAsync(lease, user);
                break;
            default:
                using (AsyncServerStreamingCall<RangeStreamResponse> stream =
                    server.KeyValues.RangeStream(Some.Range("a"), user))
                {
                    Assert.Equal(1, await stream.ResponseStream.ReadAllAsync().CountAsync());
                }

                break;
        }
    }

    private static async Task<long> KeepAliveAsync(CallServer server, long id, string user)
    {
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call =
            server.Leases.LeaseKeepAlive(CallServer.As(user));
        await call.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = id });
        Assert.True(await call.ResponseStream.MoveNext().WaitAsync(Eventually.Deadline));
        return call.ResponseStream.Current.TTL;
    }

    private static async Task RefusesAsync<T>(KvError error, AsyncUnaryCall<T> call)
    {
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(() =>
            call.ResponseAsync.WaitAsync(Eventually.Deadline));
        Assert.Equal(GrpcErrors.ToStatus(error), thrown.Status);
    }
}
