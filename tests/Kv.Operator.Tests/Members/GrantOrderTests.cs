using Kv.Operator.Access.Users;
using Kv.Operator.Api;
using Kv.Testing;

namespace Kv.Operator.Tests.Members;

/// <summary>A member ends a watcher at once, so an edit must not interrupt a right that the user keeps.</summary>
[Quick]
public sealed class GrantOrderTests
{
    [Theory]
    [InlineData(KeyAccess.ReadWrite, "Read a/in/, Write a/")]
    [InlineData(KeyAccess.Read, "Readwrite a/, Read a/in/, Write a/")]
    [InlineData(KeyAccess.Write, "Read a/in/")]
    public async Task Rights_are_added_before_any_is_taken_away(KeyAccess before, string grants)
    {
        await using var member = new JwtMember();
        member.Role.Perm.Add(EtcdUser.PermissionsOf(User(("a/", before))));
        V1KvUser edited = User(("a/", KeyAccess.Write), ("a/in/", KeyAccess.Read));
        var found = new AuthListing(IsEnabled: true, ["shop"], ["kvuser:shop"]);

        await EtcdUser.KeepAsync(await member.StartAsync(), found, edited, password: null);

        Assert.Equal($"{grants}, grant kvuser:shop, revoke manual", string.Join(", ", member.Changes));
    }

    private static V1KvUser User(params (string Prefix, KeyAccess Access)[] rights) => new()
    {
        Metadata = new() { Name = "shop" },
        Spec = new KvUserSpec
        {
            Permissions = [.. rights.Select(each => new KeyPermission { Prefix = each.Prefix, Access = each.Access })],
        },
    };
}
