using Etcdserverpb;
using Kv.Interop.Tests.Processes;
using Kind = Authpb.Permission.Types.Type;

namespace Kv.Interop.Tests.Users;

/// <summary>A grant can take several log entries, which those of another member's grant can come between.</summary>
public sealed class ConcurrentGrantTests
{
    // Grants that repeat their steps without a pause stay in lockstep in only a few rounds of a hundred.
    private const int Rounds = 200;

    [Fact]
    public async Task Grants_of_two_types_through_two_members_leave_one_of_them()
    {
        await using AuthCluster cluster =
            await AuthCluster.StartAsync([NodeProgram.Ours, NodeProgram.Ours], method: null);
        await cluster.AsRootAsync("m1", "Auth/RoleGrantPermission", AuthCluster.Grant("u", "s", ""));
        string token = await cluster.LoginAsync("m1", "root");

        for (int round = 0; round < Rounds; round++)
        {
            await GrantAsync("m1", Kind.Readwrite);
            await Task.WhenAll(GrantAsync("m1", Kind.Read), GrantAsync("m2", Kind.Write));

            AuthRoleGetResponse role = await cluster.CallAsync<AuthRoleGetResponse>(
                "m1", token, "Auth/RoleGet", new AuthRoleGetRequest { Role = "u" });
            string[] ranges =
                [.. role.Perm.Select(each => $"{each.Key.ToStringUtf8()}-{each.RangeEnd.ToStringUtf8()}")];
            Assert.Equal(["s-", "s-t", "u/-u0"], ranges.Order(StringComparer.Ordinal));
            Assert.NotEqual(Kind.Readwrite, role.Perm[Array.IndexOf(ranges, "s-t")].PermType);
        }

        Task GrantAsync(string member, Kind type)
        {
            AuthRoleGrantPermissionRequest request = AuthCluster.Grant("u", "s", "t");
            request.Perm.PermType = type;
            return cluster.CallAsync<AuthRoleGrantPermissionResponse>(
                member, token, "Auth/RoleGrantPermission", request);
        }
    }
}
