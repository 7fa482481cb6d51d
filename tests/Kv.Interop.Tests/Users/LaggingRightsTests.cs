using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Interop.Tests.Processes;
using Kvoperator;

namespace Kv.Interop.Tests.Users;

/// <summary>A caller's credentials meet a member whose users and roles are older than they are.</summary>
public sealed class LaggingRightsTests
{
    private const string Jwt = "ES256";
    private const string NoToken = "etcdserver: invalid auth token";

    private static readonly NodeProgram Ours = NodeProgram.Ours;

    [Theory]
    [InlineData(null)]
    [InlineData(Jwt)]
    public async Task A_follower_that_lags_honors_a_root_role_that_was_just_granted(string? method)
    {
        await using AuthCluster cluster = await AuthCluster.StartAsync([Ours, Ours, Ours], method);
        NodeProcess follower = cluster.Members.Nodes["m3"];
        using var channel = new ClientChannel(follower.Url);
        var maintenance = new Maintenance.MaintenanceClient(channel);
        Func<CallOptions, Task>[] calls =
        [
            user => maintenance.HashAsync(new(), user).ResponseAsync,
            user => maintenance.HashKVAsync(new(), user).ResponseAsync,
            user => maintenance.DefragmentAsync(new(), user).ResponseAsync,
            user => maintenance.Snapshot(new(), user).ResponseStream.ReadAllAsync().CountAsync().AsTask(),
            user => new StoreUsage.StoreUsageClient(channel).PrefixesAsync(new(), user).ResponseAsync,
        ];
        foreach (Func<CallOptions, Task> call in calls)
        {
            string token = await cluster.LoginAsync("m3", "u");
            RpcException denied = await Assert.ThrowsAsync<RpcException>(() => call(As(token)));
            Assert.Equal(StatusCode.PermissionDenied, denied.StatusCode);

            // The follower gets the grant and the call at once, and must store the grant before it applies it.
            await follower.PauseAsync();
            await ChangeAsync(cluster, "UserGrantRole", new AuthUserGrantRoleRequest { User = "u", Role = "root" });
            Task allowed = call(As(method is null ? token : await cluster.LoginAsync("m1", "u")));
            await follower.SendAsync("CONT");
            await allowed;
            await ChangeAsync(cluster, "UserRevokeRole", new AuthUserRevokeRoleRequest { Name = "u", Role = "root" });
        }
    }

    [Fact]
    public async Task A_JWT_that_is_newer_than_the_restored_users_is_invalid()
    {
        await using AuthCluster cluster = await AuthCluster.StartAsync([Ours], Jwt);
        await cluster.AsRootAsync("m1", "Lease/LeaseGrant", new LeaseGrantRequest { ID = 1, TTL = 600 });
        string data = cluster.Members.DirectoryOf("m1");
        await cluster.Members.StopAsync("m1");
        foreach (string file in Directory.GetFiles(data, "*", SearchOption.AllDirectories))
        {
            var copy = new FileInfo($"{data}.backup{file[data.Length..]}");
            copy.Directory?.Create();
            File.Copy(file, copy.FullName);
        }

        await cluster.Members.RestartAsync("m1");
        foreach (string role in (string[])["one", "two"])
            await ChangeAsync(cluster, "RoleAdd", new AuthRoleAddRequest { Name = role });
        string leaked = await cluster.LoginAsync("m1", "u");

        await cluster.Members.StopAsync("m1");
        Directory.Delete(data, recursive: true);
        Directory.Move($"{data}.backup", data);
        await cluster.Members.RestartAsync("m1");
        await ChangePasswordAsync(cluster);

        var key = ByteString.CopyFromUtf8("u/a");
        Assert.Equal(NoToken, await cluster.RefusalAsync("m1", leaked, "KV/Put", new PutRequest { Key = key }));
        Assert.Equal(NoToken, await cluster.RefusalAsync("m1", leaked, "KV/Range", AuthCluster.Range("u/a")));
        Assert.Equal(
            NoToken,
            await cluster.RefusalAsync("m1", leaked, "Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = 1 }));
        using var channel = new ClientChannel(cluster.Members.Nodes["m1"].Url);
        using var watch = new Watch.WatchClient(channel).Watch(As(leaked));
        await watch.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = key } });
        Assert.EndsWith(NoToken, (await watch.ResponseStream.ReadAllAsync().FirstAsync()).CancelReason);
    }

    /// <summary>The operator cannot log in then, and must still compare the members for a recovery.</summary>
    [Fact]
    public async Task Without_a_quorum_any_JWT_reads_a_members_state_unless_its_password_has_changed()
    {
        await using AuthCluster cluster = await AuthCluster.StartAsync([Ours, Ours], Jwt);
        string stale = await cluster.LoginAsync("m1", "root");
        string revoked = await cluster.LoginAsync("m1", "u");
        await ChangePasswordAsync(cluster);
        string ahead = await LogInFurtherAheadAsync(cluster);
        await cluster.Members.KillAsync("m2");
        NodeProcess survivor = cluster.Members.Nodes["m1"];
        using var channel = new ClientChannel(survivor.Url);
        var state = new MemberState.MemberStateClient(channel);

        foreach (string token in (string[])[stale, ahead])
        {
            Assert.Equal(LoginCheck.Due, (await LoginCheck.AskAsync(channel.CreateCallInvoker(), As(token))).Answer);
            Assert.NotEqual(0ul, (await state.DescribeAsync(new(), As(token))).Status.RaftIndex);
        }

        await Metrics.WaitForAsync(survivor.Url, "etcd_server_slow_read_indexes_total", 0); // no call has waited
        RpcException refused =
            await Assert.ThrowsAsync<RpcException>(() => state.DescribeAsync(new(), As(revoked)).ResponseAsync);
        Assert.Equal(NoToken, refused.Status.Detail);
    }

    /// <summary>A cluster with the same key stands for members that have applied more changes.</summary>
    private static async Task<string> LogInFurtherAheadAsync(AuthCluster behind)
    {
        await using AuthCluster ahead =
            await AuthCluster.StartAsync([Ours], method: null, [.. behind.Members.Nodes["m1"].Settings.Extra]);
        foreach (string role in (string[])["one", "two"])
            await ChangeAsync(ahead, "RoleAdd", new AuthRoleAddRequest { Name = role });
        return await ahead.LoginAsync("m1", "root");
    }

    private static CallOptions As(string token) => new(Logins.HeadersOf(token), DateTime.UtcNow.AddMinutes(1));

    private static Task ChangeAsync(AuthCluster cluster, string method, IMessage request) =>
        cluster.AsRootAsync("m1", $"Auth/{method}", request);

    private static Task ChangePasswordAsync(AuthCluster cluster) =>
        ChangeAsync(cluster, "UserChangePassword", new AuthUserChangePasswordRequest { Name = "u", Password = "new" });
}
