using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Interop.Tests.Matrix;

/// <summary>The data of a prepared cluster. It is just large enough to have each kind of page.</summary>
internal static class Contents
{
    public const string Key = "marked-key";
    public const string Value = "marked-value";
    public const string OldValue = "replaced-value";
    public const string InLongValue = "middle-of-the-long-value";
    public const string RoleName = "reader";
    public const string Password = "secret";
    public const long CompactedRevision = 3;

    /// <summary>The revision at which <see cref="Key"/> got <see cref="OldValue"/>.</summary>
    public const long OldRevision = 12;

    public static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    public static async Task WriteFirstAsync(MemberClient client)
    {
        foreach (string value in (string[])[OldValue, Value])
        {
            for (int index = 0; index < 10; index++)
                await client.PutAsync($"first-{index}", new string(value[0], 300));
            await client.PutAsync(Key, value);
        }

        for (int index = 0; index < 10; index++)
            await client.PutAsync($"second-{index}", new string('s', 400));
        await client.PutAsync("long", new string('x', 6000) + InLongValue + new string('y', 5000));
        await client.CallAsync<DeleteRangeResponse>(
            "KV/DeleteRange", new DeleteRangeRequest { Key = Bytes("first-3") });
        await client.CallAsync<CompactionResponse>(
            "KV/Compact", new CompactionRequest { Revision = CompactedRevision, Physical = true });
        foreach (string role in (string[])["root", RoleName])
            await client.CallAsync<AuthRoleAddResponse>("Auth/RoleAdd", new AuthRoleAddRequest { Name = role });
        await client.CallAsync<AuthRoleGrantPermissionResponse>(
            "Auth/RoleGrantPermission",
            new AuthRoleGrantPermissionRequest { Name = RoleName, Perm = new Authpb.Permission { Key = Bytes(Key) } });
        await AddUserAsync(client, "root", "root");
        await AddUserAsync(client, "alice", RoleName);
        await GrantAsync(client, 1);
        await client.CallAsync<AuthEnableResponse>("Auth/AuthEnable", new AuthEnableRequest());
    }

    /// <summary>Returns the last key that it wrote.</summary>
    public static async Task<string> WriteRoundAsync(MemberClient client, string name)
    {
        const int Count = 8;
        for (int index = 1; index <= Count; index++)
            await client.PutAsync($"{name}-{index}", new string(name[0], 600), lease: index == 1 ? 1 : 0);
        return $"{name}-{Count}";
    }

    public static Task GrantAsync(MemberClient client, long id) =>
        client.CallAsync<LeaseGrantResponse>("Lease/LeaseGrant", new LeaseGrantRequest { ID = id, TTL = 1_000_000 });

    public static async Task AddUserAsync(MemberClient client, string name, string role)
    {
        await client.CallAsync<AuthUserAddResponse>(
            "Auth/UserAdd", new AuthUserAddRequest { Name = name, Password = Password });
        await client.CallAsync<AuthUserGrantRoleResponse>(
            "Auth/UserGrantRole", new AuthUserGrantRoleRequest { User = name, Role = role });
    }
}
