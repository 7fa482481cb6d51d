using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Server.Calls;
using Kv.Store;
using WatchCall = Grpc.Core.AsyncDuplexStreamingCall<Etcdserverpb.WatchRequest, Etcdserverpb.WatchResponse>;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests watchers on a member that may lag. User "u" can read the key "a".</summary>
public sealed class WatchRightsTests
{
    [Fact]
    public async Task A_permission_granted_on_another_member_applies_to_a_new_watcher()
    {
        await using WatchServer server = await StartAsync();
        using ClientChannel channel = server.Connect();
        using WatchCall call = new Watch.WatchClient(channel).Watch(CallServer.As("u"));
        server.OnCatchingUp = () => Allow(server, "b");

        Assert.False((await CreateAsync(call, "b")).Canceled);
        server.Put("b", "v");
        Assert.Single((await NextAsync(call)).Events);
    }

    [Fact]
    public async Task Without_a_quorum_a_forbidden_watcher_is_refused_and_the_others_go_on()
    {
        await using WatchServer server = await StartAsync();
        using ClientChannel channel = server.Connect();
        using WatchCall call = new Watch.WatchClient(channel).Watch(CallServer.As("u"));
        server.OnCatchingUp = () => throw new RpcException(new Status(StatusCode.Unavailable, "no leader"));
        await CreateAsync(call, "a");

        Assert.EndsWith("permission denied", (await CreateAsync(call, "b")).CancelReason, StringComparison.Ordinal);
        server.Put("a", "v");
        Assert.Single((await NextAsync(call)).Events);
    }

    [Fact]
    public async Task A_watcher_gets_the_events_up_to_a_change_of_its_password_and_none_after_it()
    {
        await using WatchServer server = await StartAsync();
        using ClientChannel channel = server.Connect();
        using WatchCall call = new Watch.WatchClient(channel).Watch(CallServer.As("u"));
        await CreateAsync(call, "a");

        server.Put("a", "before");
        server.Parts.Auth.ChangePassword("u", "new"u8, server.Parts.Tokens);
        server.Put("a", "after");

        Assert.Equal("before", Assert.Single((await NextAsync(call)).Events).Kv.Value.ToStringUtf8());
        RpcException ended = await Assert.ThrowsAsync<RpcException>(() => NextAsync(call));
        Assert.Equal(StatusCode.Unavailable, ended.StatusCode);
    }

    [Fact]
    public async Task A_watcher_outlasts_the_same_password_but_its_token_does_not()
    {
        await using WatchServer server = await StartAsync();
        using ClientChannel channel = server.Connect();
        using WatchCall call = new Watch.WatchClient(channel).Watch(CallServer.As("u"));
        await CreateAsync(call, "a");

        server.Parts.Auth.ChangePassword("u", "hash"u8, server.Parts.Tokens);
        server.Put("a", "after");

        Assert.Single((await NextAsync(call)).Events);
        Assert.EndsWith("invalid auth token", (await CreateAsync(call, "a")).CancelReason, StringComparison.Ordinal);
    }

    /// <summary>On a member that lags, the grant may arrive only when the member catches up for its last check.
    /// </summary>
    [Theory]
    [InlineData(0, false)]
    [InlineData(2, false)]
    [InlineData(2, true)]
    public async Task A_revocation_that_is_taken_back_costs_no_event(int writes, bool lags)
    {
        await using WatchServer server = await StartAsync();
        using ClientChannel channel = server.Connect();
        using WatchCall call = new Watch.WatchClient(channel).Watch(CallServer.As("u"));
        await CreateAsync(call, "a");

        await RevokeUntilSuspendedAsync(server, "a");
        for (int write = 0; write < writes; write++)
            server.Put("a", $"{write}");
        if (lags)
        {
            server.OnCatchingUp = () => Allow(server, "a");
            server.Time.Advance(WatchRights.RegrantWait);
        }
        else
        {
            Allow(server, "a");
        }

        await Eventually.HoldsAsync(() => server.Hub.Counters.SlowWatchers == 0, "the watcher has resumed");
        server.Put("a", $"{writes}");

        List<string> values = [];
        while (values.Count <= writes)
            values.AddRange((await NextAsync(call)).Events.Select(each => each.Kv.Value.ToStringUtf8()));
        Assert.Equal(Enumerable.Range(0, writes + 1).Select(write => $"{write}"), values);
    }

    [Fact]
    public async Task A_second_revocation_gets_its_own_time()
    {
        await using WatchServer server = await StartAsync();
        Allow(server, "b");
        using ClientChannel channel = server.Connect();
        using WatchCall call = new Watch.WatchClient(channel).Watch(CallServer.As("u"));
        await CreateAsync(call, "a");
        await RevokeUntilSuspendedAsync(server, "a");
        Allow(server, "a");
        await Eventually.HoldsAsync(() => server.Hub.Counters.SlowWatchers == 0, "the watcher has resumed");
        var firstEnded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        server.OnCatchingUp = firstEnded.SetResult;

        server.Time.Advance(WatchRights.RegrantWait / 2);
        await RevokeUntilSuspendedAsync(server, "a");
        server.Time.Advance(WatchRights.RegrantWait / 2);
        await firstEnded.Task.WaitAsync(Eventually.Deadline);
        Assert.True((await CreateAsync(call, "b")).Created);

        Allow(server, "a");
        server.Put("a", "v");
        Assert.Single((await NextAsync(call)).Events);
    }

    /// <summary>After the code Unavailable, Go's library resumes the watcher that has kept its right.</summary>
    [Theory]
    [InlineData("grpc-go/1.75.0", true, "Unavailable")]
    [InlineData("grpc-python-asyncio/1.51.1 grpc-c/29.0.0", true, "Unavailable")]
    [InlineData("grpc-go/1.75.0", false, "PermissionDenied")]
    [InlineData("grpc-java-netty/1.70.0", false, "PermissionDenied")]
    [InlineData("grpc-java-netty/1.70.0", true, "canceled")]
    [InlineData("grpc-node-js/1.13.0", true, "canceled")]
    [InlineData("grpc-node-js/1.13.0", false, "canceled")]
    public async Task A_denied_watcher_gets_no_event_and_ends_as_its_library_needs(
        string agent, bool hasOther, string end)
    {
        await using WatchServer server = await StartAsync();
        Allow(server, "b");
        using ClientChannel channel = server.Connect(agent);
        using WatchCall call = new Watch.WatchClient(channel).Watch(CallServer.As("u"));
        long revision = (await CreateAsync(call, "a")).Header.Revision;
        server.OnCatchingUp = () => throw new RpcException(new Status(StatusCode.Unavailable, "no leader"));

        await RevokeUntilSuspendedAsync(server, "a");
        server.Put("a", "secret");
        if (hasOther)
        {
            await CreateAsync(call, "b");
            server.Put("b", "open");
            Assert.Equal("open", Assert.Single((await NextAsync(call)).Events).Kv.Value.ToStringUtf8());
        }

        server.Time.Advance(WatchRights.RegrantWait);

        if (end == "canceled")
        {
            WatchResponse ended = await NextAsync(call);
            Assert.Equal((0, true, revision), (ended.WatchId, ended.Canceled, ended.Header.Revision));
        }
        else
        {
            if (hasOther)
            {
                WatchResponse progress = await NextAsync(call);
                Assert.Equal((1, false, revision + 2), (progress.WatchId, progress.Canceled, progress.Header.Revision));
            }

            RpcException ended = await Assert.ThrowsAsync<RpcException>(() => NextAsync(call));
            Assert.Equal((end, "etcdserver: permission denied"), ($"{ended.StatusCode}", ended.Status.Detail));
        }

        Assert.Equal(0, server.Hub.Counters.SlowWatchers);
    }

    [Theory]
    [InlineData("grpc-ruby/1.51.1 grpc-c/29.0.0")]
    [InlineData("grpc-node-js/1.13.0")]
    public async Task A_library_that_would_stall_gets_the_refusal_of_its_first_watcher_as_the_status(string agent)
    {
        await using WatchServer server = await StartAsync();
        using ClientChannel channel = server.Connect(agent);
        using WatchCall call = new Watch.WatchClient(channel).Watch(CallServer.As("forgotten"));

        Assert.True((await CreateAsync(call, "a")).Canceled);

        RpcException ended = await Assert.ThrowsAsync<RpcException>(() => NextAsync(call));
        Assert.Equal(new Status(StatusCode.Unauthenticated, "etcdserver: invalid auth token"), ended.Status);
    }

    [Theory]
    [InlineData("grpc-python/1.51.1", "b a")]
    [InlineData("grpc-node-js/1.13.0", "a b")]
    public async Task Another_refusal_leaves_the_stream_open_as_in_etcd(string agent, string keys)
    {
        await using WatchServer server = await StartAsync();
        using ClientChannel channel = server.Connect(agent);
        using WatchCall call = new Watch.WatchClient(channel).Watch(CallServer.As("u"));

        foreach (string key in keys.Split(' '))
            Assert.Equal(key == "b", (await CreateAsync(call, key)).Canceled);

        Assert.False((await CreateAsync(call, "a")).Canceled);
    }

    private static async Task RevokeUntilSuspendedAsync(WatchServer server, string key)
    {
        server.Parts.Auth.RevokePermission("u", ByteString.CopyFromUtf8(key), ByteString.Empty);
        await server.Time.WaitForTimerAsync(WatchRights.RegrantWait, TimeSpan.MaxValue);
        Assert.Equal(1, server.Hub.Counters.SlowWatchers);
    }

    private static async Task<WatchServer> StartAsync()
    {
        WatchServer server = await WatchServer.StartAsync();
        AuthStore auth = server.Parts.Auth;
        foreach (string name in (string[])["root", "u"])
        {
            auth.AddRole(name);
            auth.AddUser(name, "hash"u8, options: null);
            auth.GrantRole(name, name);
        }

        server.Parts.Tokens.Add("u", "u");
        Allow(server, "a");
        Assert.Equal(KvError.None, auth.Enable());
        return server;
    }

    private static void Allow(WatchServer server, string key) =>
        server.Parts.Auth.GrantPermission("u", new() { Key = ByteString.CopyFromUtf8(key) });

    private static async Task<WatchResponse> CreateAsync(WatchCall call, string key)
    {
        await call.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = ByteString.CopyFromUtf8(key) } });
        return await NextAsync(call);
    }

    private static async Task<WatchResponse> NextAsync(WatchCall call)
    {
        Assert.True(await call.ResponseStream.MoveNext().WaitAsync(Eventually.Deadline));
        return call.ResponseStream.Current;
    }
}
