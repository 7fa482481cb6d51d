using System.Diagnostics;
using System.Net.WebSockets;
using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Interop.Tests.Processes;
using Kvoperator;
using V3electionpb;
using V3lockpb;
using WatchCall = Grpc.Core.AsyncDuplexStreamingCall<Etcdserverpb.WatchRequest, Etcdserverpb.WatchResponse>;

namespace Kv.Interop.Tests.Users;

/// <summary>Changes users and roles while calls are open.</summary>
public sealed class LastingRightsTests : IAsyncDisposable
{
    private const string Denied = "etcdserver: permission denied";
    private const string NoToken = "etcdserver: invalid auth token";
    private const string Jwt = "ES256";

    private readonly CancellationTokenSource _hang = new(TimeSpan.FromMinutes(2));
    private AuthCluster _cluster = null!;
    private ClientChannel _channel = null!;

    private NodeProcess Node => _cluster.Members.Nodes["m1"];

    [Theory]
    [InlineData(null, "role", Denied)]
    [InlineData(null, "user", NoToken)]
    [InlineData(Jwt, "password", NoToken)]
    public async Task Streams_outlast_other_changes_and_end_with_their_right(string? method, string lost, string error)
    {
        await StartAsync(method);
        CallOptions user = await LogInAsync("u");
        var leases = new Lease.LeaseClient(_channel);
        var elections = new Election.ElectionClient(_channel);
        await leases.LeaseGrantAsync(new() { ID = 1, TTL = 600 }, user);
        await elections.CampaignAsync(new() { Name = Bytes("u/e"), Lease = 1 }, user);
        using WatchCall watch = await WatchAsync(user, "u/a");
        using var renewals = leases.LeaseKeepAlive(user);
        using var observer = elections.Observe(new() { Name = Bytes("u/e") }, user);
        await NextAsync(observer.ResponseStream);
        (ByteString held, Task<LockResponse> second, Task<LockResponse> third) = await QueueForLockAsync(user);

        await ChangeAsync("UserAdd", new AuthUserAddRequest { Name = "other", Password = "p" });
        await ChangeAsync("RoleGrantPermission", AuthCluster.Grant("u", "u", "v"));
        await RevokeAsync("u/", "u0");
        var samePassword = new AuthUserChangePasswordRequest { Name = "u", Password = AuthCluster.UserPassword };
        await ChangeAsync("UserChangePassword", samePassword);
        await PutAsync("u/a");
        await _cluster.AsRootAsync("m1", "KV/DeleteRange", new DeleteRangeRequest { Key = held });
        Assert.Single((await NextAsync(watch.ResponseStream)).Events);
        await renewals.RequestStream.WriteAsync(new() { ID = 1 });
        Assert.Equal(600, (await NextAsync(renewals.ResponseStream)).TTL);
        await second;

        await TakeAsync(lost);
        await PutAsync("u/a");
        await PutAsync("u/e/1", lease: 1);
        await renewals.RequestStream.WriteAsync(new() { ID = 1 });
        StatusCode code = await MustFailAsync(error, NextAsync(watch.ResponseStream));
        Assert.Equal(error == Denied ? StatusCode.PermissionDenied : StatusCode.Unavailable, code);
        await MustFailAsync(error, NextAsync(renewals.ResponseStream));
        await MustFailAsync(error, NextAsync(observer.ResponseStream));
        await MustFailAsync(error, third);
    }

    [Fact]
    public async Task A_watcher_ends_alone_also_over_JSON_and_WebSocket()
    {
        await StartAsync(method: null);
        await ChangeAsync("RoleGrantPermission", AuthCluster.Grant("u", "a", "b"));
        using WatchCall watch = await WatchAsync(await LogInAsync("u"), "u/a", "a");
        const string Create = """{"create_request":{"key":"YQ=="}}""";
        string token = await _cluster.LoginAsync("m1", "u");
        using var http = new HttpClient { DefaultRequestHeaders = { Authorization = new(token) } };
        using var post = new HttpRequestMessage(HttpMethod.Post, new Uri(Node.Url, "/v3/watch"));
        post.Content = new StringContent(Create);
        using HttpResponseMessage json = await http.SendAsync(post, HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await json.Content.ReadAsStreamAsync());
        Assert.Contains("created", await lines.ReadLineAsync(_hang.Token));
        using var socket = new ClientWebSocket();
        socket.Options.SetRequestHeader("Authorization", token);
        await socket.ConnectAsync(new Uri($"ws://{Node.Endpoint}/v3/watch"), _hang.Token);
        await socket.SendAsync(Encoding.UTF8.GetBytes(Create), WebSocketMessageType.Text, true, _hang.Token);
        Assert.Contains("created", await NextAsync(socket));

        await RevokeAsync("a", "b");
        await PutAsync("a");
        await PutAsync("u/a");

        Assert.Equal(Bytes("u/a"), Assert.Single((await NextAsync(watch.ResponseStream)).Events).Kv.Key);
        WatchResponse ended = await NextAsync(watch.ResponseStream);
        Assert.Equal((1, true), (ended.WatchId, ended.Canceled));
        Assert.EndsWith(Denied, ended.CancelReason);
        Assert.Contains(Denied, await lines.ReadLineAsync(_hang.Token));
        Assert.Contains(Denied, await NextAsync(socket));
    }

    /// <summary>Go's client reports no error for a canceled watcher, but it does for a refused one.</summary>
    [Fact]
    public async Task The_client_of_etcd_resumes_the_watcher_that_keeps_its_right_and_reports_the_other()
    {
        await StartAsync(Jwt);
        await ChangeAsync("RoleGrantPermission", AuthCluster.Grant("u", "a", "b"));
        var start = new ProcessStartInfo(
            EtcdRelease.V35.Etcdctl,
            ["--endpoints", Node.Endpoint, "--user", $"u:{AuthCluster.UserPassword}", "watch", "--interactive"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using Process client = Process.Start(start)!;
        var printed = new ProcessOutput(client);
        try
        {
            await client.StandardInput.WriteAsync("watch --rev 1 a\nwatch --rev 1 --prefix u/\n");
            await Metrics.WaitForAsync(Node.Url, "etcd_debugging_mvcc_watcher_total", 2);
            await PutAsync("u/first");
            Assert.True(await printed.WaitForOutputAsync("u/first", TimeSpan.FromMinutes(1)), printed.Text);

            // The quiet watcher must not resume from a revision that is compacted.
            string root = await _cluster.LoginAsync("m1", "root");
            await _cluster.PutAsync("m1", root, "z");
            long last = (await _cluster.PutAsync("m1", root, "z")).Header.Revision;
            await _cluster.AsRootAsync("m1", "KV/Compact", new CompactionRequest { Revision = last });

            await RevokeAsync("a", "b");
            Assert.True(await printed.WaitForOutputAsync(Denied, TimeSpan.FromMinutes(1)), printed.Text);
            await PutAsync("u/later");
            Assert.True(await printed.WaitForOutputAsync("u/later", TimeSpan.FromMinutes(1)), printed.Text);
        }
        finally
        {
            client.Kill();
        }
    }

    [Fact]
    public async Task Enabling_authentication_ends_only_anonymous_watches()
    {
        await StartAsync(method: null);
        using WatchCall known = await WatchAsync(await LogInAsync("u"), "u/a");
        await ChangeAsync("AuthDisable", new AuthDisableRequest());
        using WatchCall anonymous = await WatchAsync(new CallOptions(cancellationToken: _hang.Token), "u/a");

        await new Auth.AuthClient(_channel).AuthEnableAsync(new());
        await PutAsync("u/a");

        await MustFailAsync("etcdserver: user name is empty", NextAsync(anonymous.ResponseStream));
        Assert.Single((await NextAsync(known.ResponseStream)).Events);
    }

    [Fact]
    public async Task A_snapshot_and_the_log_feed_end_with_the_root_role()
    {
        await StartAsync(Jwt);
        await ChangeAsync("UserGrantRole", new AuthUserGrantRoleRequest { User = "u", Role = "root" });
        string token = await _cluster.LoginAsync("m1", "u");
        ulong cluster = 0;
        for (int key = 0; key < 24; key++) // more than a stream's buffers hold
            cluster = (await _cluster.PutAsync("m1", token, $"{key}", new string('v', 1 << 20))).Header.ClusterId;
        CallOptions user = await LogInAsync("u");
        var maintenance = new Maintenance.MaintenanceClient(_channel);
        ulong index = (await maintenance.StatusAsync(new(), user)).RaftIndex;
        using var feed = new LogFeed.LogFeedClient(_channel).Follow(new() { ClusterId = cluster, Index = index }, user);
        using var whole = maintenance.Snapshot(new(), user);
        using var cut = maintenance.Snapshot(new(), user);
        await NextAsync(feed.ResponseStream);
        await Task.WhenAll(NextAsync(whole.ResponseStream), NextAsync(cut.ResponseStream));

        await ChangeAsync("RoleAdd", new AuthRoleAddRequest { Name = "other" });
        Assert.Equal(0ul, (await whole.ResponseStream.ReadAllAsync().LastAsync()).RemainingBytes);
        await ChangeAsync("UserRevokeRole", new AuthUserRevokeRoleRequest { Name = "u", Role = "root" });

        await MustFailAsync(Denied, cut.ResponseStream.ReadAllAsync().CountAsync().AsTask());
        await MustFailAsync(Denied, feed.ResponseStream.ReadAllAsync().CountAsync().AsTask());
    }

    [Fact]
    public async Task A_stale_JWT_is_refused_for_keys_and_no_refused_write_reaches_the_log()
    {
        await StartAsync(Jwt);
        string stale = await _cluster.LoginAsync("m1", "root");
        await _cluster.AsRootAsync("m1", "Lease/LeaseGrant", new LeaseGrantRequest { ID = 1, TTL = 600 });
        await _cluster.PutAsync("m1", stale, "z", lease: 1);
        await ChangeAsync("RoleAdd", new AuthRoleAddRequest { Name = "other" });
        var maintenance = new Maintenance.MaintenanceClient(_channel);
        ulong index = (await maintenance.StatusAsync(new(), await LogInAsync("u"))).RaftIndex;

        var put = new PutRequest { Key = Bytes("z") };
        foreach (string token in (string[])["", stale, await _cluster.LoginAsync("m1", "u")])
        {
            var txn = new TxnRequest { Failure = { new RequestOp { RequestPut = put } } };
            await _cluster.RefusalAsync("m1", token, "KV/Put", put);
            await _cluster.RefusalAsync("m1", token, "KV/Txn", txn);
            await _cluster.RefusalAsync("m1", token, "KV/DeleteRange", new DeleteRangeRequest { Key = put.Key });
            if (token != stale) // as in etcd, root may revoke a lease with a stale JWT
                await _cluster.RefusalAsync("m1", token, "Lease/LeaseRevoke", new LeaseRevokeRequest { ID = 1 });
        }

        Assert.Equal(index, (await maintenance.StatusAsync(new(), await LogInAsync("u"))).RaftIndex);
        LeaseKeepAliveResponse renewed = await _cluster.CallAsync<LeaseKeepAliveResponse>(
            "m1", stale, "Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = 1 });
        Assert.Equal(600, renewed.TTL);
    }

    public async ValueTask DisposeAsync()
    {
        _channel.Dispose();
        _hang.Dispose();
        await _cluster.DisposeAsync();
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private static async Task<T> NextAsync<T>(IAsyncStreamReader<T> stream)
        where T : class
    {
        Assert.True(await stream.MoveNext());
        return stream.Current;
    }

    private static async Task<StatusCode> MustFailAsync(string error, Task call)
    {
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(() => call);
        Assert.EndsWith(error, thrown.Status.Detail);
        return thrown.StatusCode;
    }

    private async Task<string> NextAsync(ClientWebSocket socket)
    {
        using var message = new StreamReader(WebSocketStream.CreateReadableMessageStream(socket));
        return await message.ReadToEndAsync(_hang.Token);
    }

    private async Task StartAsync(string? method)
    {
        _cluster = await AuthCluster.StartAsync([NodeProgram.Ours], method);
        _channel = new ClientChannel(Node.Url);
    }

    private async Task<CallOptions> LogInAsync(string user) =>
        new(Logins.HeadersOf(await _cluster.LoginAsync("m1", user)), cancellationToken: _hang.Token);

    private Task ChangeAsync(string method, IMessage request) => _cluster.AsRootAsync("m1", $"Auth/{method}", request);

    private Task PutAsync(string key, long lease = 0) =>
        _cluster.AsRootAsync("m1", "KV/Put", new PutRequest { Key = Bytes(key), Lease = lease });

    private Task RevokeAsync(string key, string end) => ChangeAsync(
        "RoleRevokePermission",
        new AuthRoleRevokePermissionRequest { Role = "u", Key = Bytes(key), RangeEnd = Bytes(end) });

    private Task TakeAsync(string what) => what switch
    {
        "role" => ChangeAsync("RoleDelete", new AuthRoleDeleteRequest { Role = "u" }),
        "user" => ChangeAsync("UserDelete", new AuthUserDeleteRequest { Name = "u" }),
        _ => ChangeAsync("UserChangePassword", new AuthUserChangePasswordRequest { Name = "u", Password = "new" }),
    };

    private async Task<WatchCall> WatchAsync(CallOptions user, params string[] keys)
    {
        WatchCall call = new Watch.WatchClient(_channel).Watch(user);
        foreach (string key in keys)
        {
            await call.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = Bytes(key) } });
            Assert.False((await NextAsync(call.ResponseStream)).Canceled);
        }

        return call;
    }

    private async Task<(ByteString Held, Task<LockResponse> Second, Task<LockResponse> Third)> QueueForLockAsync(
        CallOptions user)
    {
        List<Task<LockResponse>> calls = [];
        var keys = new KV.KVClient(_channel);
        while (calls.Count < 3)
        {
            var request = new LockRequest { Name = Bytes("u/l") };
            calls.Add(new V3lockpb.Lock.LockClient(_channel).LockAsync(request, user).ResponseAsync);
            await _cluster.Members.UntilAsync("the caller is in the queue", async () =>
                (await keys.RangeAsync(AuthCluster.Range("u/l/", "u/l0"), user)).Count == calls.Count);
        }

        return ((await calls[0]).Key, calls[1], calls[2]);
    }
}
