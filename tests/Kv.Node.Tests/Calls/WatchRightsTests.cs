using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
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

    /// <summary>Other members acknowledged the revocation and the new grant before the watcher began.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task A_replayed_revocation_that_was_taken_back_costs_no_event(int writes)
    {
        await using WatchServer server = await StartAsync();
        using ClientChannel channel = server.Connect();
        using WatchCall call = new Watch.WatchClient(channel).Watch(CallServer.As("u"));
        await CreateAsync(call, "a");
        var caughtUp = new TaskCompletionSource();
        server.CaughtUp = caughtUp.Task;

        await RevokeUntilSuspendedAsync(server, "a");
        for (int write = 0; write < writes; write++)
            server.Put("a", $"{write}");
        Allow(server, "a");
        caughtUp.SetResult();
        await Eventually.HoldsAsync(() => server.Hub.Counters.SlowWatchers == 0, "the watcher has resumed");
        server.Put("a", $"{writes}");

        List<string> values = [];
        while (values.Count <= writes)
            values.AddRange((await NextAsync(call)).Events.Select(each => each.Kv.Value.ToStringUtf8()));
        Assert.Equal(Enumerable.Range(0, writes + 1).Select(write => $"{write}"), values);
    }

    [Fact]
    public async Task A_suspended_watcher_gets_no_event_and_holds_up_no_other()
    {
        await using WatchServer server = await StartAsync();
        Allow(server, "b");
        using ClientChannel channel = server.Connect();
        using WatchCall call = new Watch.WatchClient(channel).Watch(CallServer.As("u"));
        long revision = (await CreateAsync(call, "a")).Header.Revision;
        await CreateAsync(call, "b");
        var caughtUp = new TaskCompletionSource();
        server.CaughtUp = caughtUp.Task;

        await RevokeUntilSuspendedAsync(server, "a");
        server.Put("a", "secret");
        server.Put("b", "open");
        Assert.Equal("open", Assert.Single((await NextAsync(call)).Events).Kv.Value.ToStringUtf8());
        caughtUp.SetException(new RpcException(new Status(StatusCode.Unavailable, "no leader")));

        WatchResponse ended = await NextAsync(call);
        Assert.Equal((0, true, revision), (ended.WatchId, ended.Canceled, ended.Header.Revision));
        Assert.Equal(0, server.Hub.Counters.SlowWatchers);
    }

    private static Task RevokeUntilSuspendedAsync(WatchServer server, string key)
    {
        server.Parts.Auth.RevokePermission("u", ByteString.CopyFromUtf8(key), ByteString.Empty);
        return Eventually.HoldsAsync(() => server.Hub.Counters.SlowWatchers == 1, "the watcher is suspended");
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
