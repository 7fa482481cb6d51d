using Authpb;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Node.Tests.Store;
using Kv.Replication;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests the limit on the memory of users, roles and permissions.</summary>
public sealed class AuthRoomTests
{
    public static TheoryData<string, bool> Additions => new MatrixTheoryData<string, bool>(
        ["user", "role", "granted role", "permission", "long hash"], [true, false]);

    [Theory]
    [MemberData(nameof(Additions))]
    public async Task A_member_without_room_refuses_an_addition_before_the_log(string addition, bool isMemoryFull)
    {
        await using CallServer server = await CallServer.StartAsync();
        server.TurnAuthOn();
        if (isMemoryFull)
            server.AuthRoom.Memory!.IsMemoryFull = true;
        else
            server.AuthRoom.BytesMax = server.World.Store.Auth.Bytes;

        Task call = CallAsync(server, addition);
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);

        RpcException refusal = await Assert.ThrowsAsync<RpcException>(() => call.WaitAsync(Eventually.Deadline));
        Assert.Equal(StatusCode.ResourceExhausted, refusal.StatusCode);
        Assert.Equal(isMemoryFull ? 0 : 1, server.AuthRoom.Refused);
    }

    [Theory]
    [InlineData("narrower permission")]
    [InlineData("password")]
    public async Task A_member_without_room_accepts_a_change_that_adds_nothing(string change)
    {
        await using CallServer server = await CallServer.StartAsync();
        server.TurnAuthOn();
        (server.AuthRoom.Memory!.IsMemoryFull, server.AuthRoom.BytesMax) = (true, 0);

        Task call = CallAsync(server, change);
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
        await server.ApplyNextAsync();

        await call.WaitAsync(Eventually.Deadline);
    }

    [Fact]
    public async Task The_size_after_changes_is_the_size_after_a_restart()
    {
        await using CallServer server = await CallServer.StartAsync();
        server.TurnAuthOn();
        server.Must(new() { AuthRoleDelete = new() { Role = "role" } }, "root");
        server.Must(new() { AuthUserDelete = new() { Name = "u" } }, "root");
        long bytes = server.World.Store.Auth.Bytes;

        server.World.Restart();

        Assert.Equal(bytes, server.World.Store.Auth.Bytes);
    }

    private static Task CallAsync(CallServer server, string change)
    {
        Auth.AuthClient users = server.Users;
        global::Grpc.Core.Metadata root = CallServer.As("root");
        return change switch
        {
            "user" => users.UserAddAsync(new() { Name = "v", Password = "v" }, root).ResponseAsync,
            "role" => users.RoleAddAsync(new() { Name = "other" }, root).ResponseAsync,
            "granted role" => users.UserGrantRoleAsync(new() { User = "u", Role = "root" }, root).ResponseAsync,
            "permission" => GrantAsync("d".Bytes()),
            "narrower permission" => GrantAsync("c".Bytes()),
            "password" => users.UserChangePasswordAsync(new() { Name = "u", Password = "v" }, root).ResponseAsync,
            _ => users.UserChangePasswordAsync(new() { Name = "u", HashedPassword = new('A', 400) }, root)
                .ResponseAsync,
        };

        Task GrantAsync(ByteString end) => users.RoleGrantPermissionAsync(
            new() { Name = "role", Perm = new Permission { Key = "a".Bytes(), RangeEnd = end } }, root).ResponseAsync;
    }
}
