using Etcdserverpb;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Users;
using Kv.Testing;

namespace Kv.Interop.Tests.Differential;

/// <summary>The order of permissions with one start key decides which of them a later grant replaces.</summary>
public sealed class PermissionOrderTests
{
    private const string KvNode = "m1";
    private const string Etcd = "m2";

    // etcd's sort changes its method at 13 items, and again at 50.
    private const int GrantCount = 55;

    [Theory]
    [Seeds(1)]
    public async Task Kv_node_orders_the_permissions_of_a_role_as_etcd_does(int seed)
    {
        var random = new Random(seed);
        await using TestCluster cluster =
            await TestCluster.StartAsync([NodeProgram.Ours, ReferenceEtcd.Program], "--unsafe-no-fsync");
        foreach (int keyCount in (int[])[2, 3, 5, 12, 40])
        {
            var read = new AuthRoleGetRequest { Role = $"role{keyCount}" };
            var add = new AuthRoleAddRequest { Name = read.Role };
            await cluster.AskAsync<AuthRoleAddResponse>(Etcd, "Auth/RoleAdd", add);
            for (int count = 0; count < GrantCount; count++)
            {
                var grant = AuthCluster.Grant(read.Role, $"k{random.Next(keyCount)}", $"z{count}");
                await cluster.AskAsync<AuthRoleGrantPermissionResponse>(Etcd, "Auth/RoleGrantPermission", grant);

                Assert.Equal(
                    (await cluster.AskAsync<AuthRoleGetResponse>(Etcd, "Auth/RoleGet", read)).Perm,
                    (await cluster.AskAsync<AuthRoleGetResponse>(KvNode, "Auth/RoleGet", read)).Perm);
            }
        }
    }
}
