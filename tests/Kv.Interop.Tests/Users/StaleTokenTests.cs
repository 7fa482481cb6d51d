using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Users;

/// <summary>A script logs in once with a JWT, and each of its own changes makes that token stale.</summary>
public sealed class StaleTokenTests
{
    private const string Jwt = "ES256";
    private const string NoToken = "etcdserver: invalid auth token";

    private static readonly PutRequest Put = new() { Key = ByteString.CopyFromUtf8("u/a") };

    /// <summary>These calls need no valid arguments to show whether they accept a token.</summary>
    private static readonly string[] Administration =
    [
        "Auth/UserChangePassword", "Auth/UserList", "Auth/AuthDisable", "Cluster/MemberList", "Cluster/MemberRemove",
        "KV/Compact", "Lease/LeaseGrant", "Lease/LeaseRevoke", "Lease/LeaseLeases", "Lease/LeaseTimeToLive",
        "Lease/LeaseKeepAlive", "Maintenance/Snapshot", "Maintenance/Status", "Maintenance/Alarm",
    ];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_setup_script_runs_to_its_end_as_with_etcd(bool isOurs)
    {
        await using AuthCluster cluster =
            await AuthCluster.StartAsync([isOurs ? NodeProgram.Ours : NodeProgram.Etcd35], Jwt);
        string token = await cluster.LoginAsync("m1", "root");
        (string Method, IMessage Request)[] script =
        [
            ("Auth/RoleAdd", new AuthRoleAddRequest { Name = "app" }),
            ("Auth/RoleGrantPermission", AuthCluster.Grant("app", "a", "b")),
            ("Auth/UserAdd", new AuthUserAddRequest { Name = "app", Password = "p" }),
            ("Auth/UserGrantRole", new AuthUserGrantRoleRequest { User = "app", Role = "app" }),
            ("Auth/UserChangePassword", Password("root", AuthCluster.RootPassword)),
            ("Auth/UserGet", new AuthUserGetRequest { Name = "app" }),
            ("Auth/RoleList", new AuthRoleListRequest()),
            ("Auth/AuthStatus", new AuthStatusRequest()),
            ("Cluster/MemberList", new MemberListRequest()),
            ("Maintenance/Status", new StatusRequest()),
            ("Maintenance/Alarm", new AlarmRequest()),
            ("Lease/LeaseGrant", new LeaseGrantRequest { ID = 1, TTL = 600 }),
            ("Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = 1 }),
            ("Lease/LeaseRevoke", new LeaseRevokeRequest { ID = 1 }),
        ];

        foreach ((string method, IMessage request) in script)
            await cluster.CallAsync<AuthEnableResponse>("m1", token, method, request);

        Assert.EndsWith("store is old", await cluster.RefusalAsync("m1", token, "KV/Put", Put));
        Assert.EndsWith("store is old", await cluster.RefusalAsync("m1", token, "KV/Range", AuthCluster.Range("a")));
    }

    [Fact]
    public async Task A_stale_token_stops_working_with_its_role_and_with_its_password()
    {
        await using AuthCluster cluster = await AuthCluster.StartAsync([NodeProgram.Ours], Jwt);
        var grant = new AuthUserGrantRoleRequest { User = "u", Role = "root" };
        await cluster.AsRootAsync("m1", "Auth/UserGrantRole", grant);
        string token = await cluster.LoginAsync("m1", "u");

        await cluster.AsRootAsync(
            "m1", "Auth/UserRevokeRole", new AuthUserRevokeRoleRequest { Name = "u", Role = "root" });
        Assert.EndsWith("permission denied", await cluster.RefusalAsync("m1", token, "Auth/UserGrantRole", grant));

        await cluster.AsRootAsync("m1", "Auth/UserGrantRole", grant);
        await cluster.AsRootAsync("m1", "Auth/UserChangePassword", Password("u", "new"));
        foreach (string method in Administration)
            Assert.Equal(NoToken, await cluster.RefusalAsync("m1", token, method, new StatusRequest()));
        Assert.Equal(NoToken, await cluster.RefusalAsync("m1", token, "KV/Put", Put));

        // An outside issuer of tokens must be able to learn the revision.
        AuthStatusResponse status =
            await cluster.CallAsync<AuthStatusResponse>("m1", token, "Auth/AuthStatus", new AuthStatusRequest());
        Assert.True(status.Enabled);
    }

    [Fact]
    public async Task The_log_names_a_wrong_key_once_and_without_the_token()
    {
        await using AuthCluster cluster = await AuthCluster.StartAsync([NodeProgram.Ours], Jwt);
        await using AuthCluster other = await AuthCluster.StartAsync([NodeProgram.Ours], Jwt);
        string foreign = await other.LoginAsync("m1", "u");
        NodeProcess node = cluster.Members.Nodes["m1"];

        foreach (string token in (string[])[foreign, foreign, "simple.7"])
            Assert.Equal(NoToken, await cluster.RefusalAsync("m1", token, "KV/Put", Put));

        Assert.True(await node.WaitForOutputAsync("is not a JWT", TimeSpan.FromMinutes(1)), node.Output);
        Assert.Single(node.Output.Split('\n'), line => line.Contains("signature is invalid", StringComparison.Ordinal));
        Assert.All(foreign.Split('.'), part => Assert.DoesNotContain(part, node.Output, StringComparison.Ordinal));
    }

    private static AuthUserChangePasswordRequest Password(string user, string password) =>
        new() { Name = user, Password = password };
}
