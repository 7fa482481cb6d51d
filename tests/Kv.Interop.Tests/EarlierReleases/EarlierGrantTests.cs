using System.Globalization;
using Etcdserverpb;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Users;
using Kv.Replication;
using Kv.Testing;
using Kind = Authpb.Permission.Types.Type;

namespace Kv.Interop.Tests.EarlierReleases;

/// <summary>Release 10.6.0 replaces a permission that is granted again, where etcd and this build can keep both.
/// </summary>
[OutsideGate("It builds an earlier release. RepeatedGrantTests checks both rules without that release.")]
public sealed class EarlierGrantTests
{
    private const string Release106 = "2231405b";
    private const string Earlier = "m1";
    private const string Current = "m2";

    [Theory]
    [InlineData(Earlier)]
    [InlineData(Current)]
    public async Task A_narrowed_permission_does_not_split_a_cluster_during_its_upgrade(string receiver)
    {
        NodeProgram release = await NodeProgram.OfReleaseAsync(Release106);
        await using AuthCluster cluster = await AuthCluster.StartAsync([release, NodeProgram.Ours], method: null);
        AuthRoleGrantPermissionRequest narrowing = AuthCluster.Grant("u", "u/", "v");
        await cluster.AsRootAsync(receiver, "Auth/RoleGrantPermission", narrowing);
        narrowing.Perm.PermType = Kind.Read;

        await cluster.AsRootAsync(receiver, "Auth/RoleGrantPermission", narrowing);

        var put = new PutRequest { Key = AuthCluster.Range("u1").Key };
        foreach (string member in cluster.Names)
        {
            string token = await cluster.LoginAsync(member, "u");
            Assert.Equal("etcdserver: permission denied", await cluster.RefusalAsync(member, token, "KV/Put", put));
        }

        await cluster.MustAgreeAsync();
        await cluster.Members.UntilAsync("both members send the same state to a peer of 10.6.0", async () =>
            await FetchStateAsync(cluster, Earlier) == await FetchStateAsync(cluster, Current));
        await cluster.Members.UntilAsync("the kept right is logged", () => Task.FromResult(
            cluster.Members.Nodes[Current].Output.Contains("meant to take away", StringComparison.Ordinal)
            == (receiver == Earlier)));
    }

    private static async Task<StateHash> FetchStateAsync(AuthCluster cluster, string member)
    {
        AuthStatusResponse status = await cluster.CallAsync<AuthStatusResponse>(
            Current, token: "", "Auth/AuthStatus", new AuthStatusRequest());
        using var client = new HttpClient();
        client.DefaultRequestHeaders.Add(
            "X-Etcd-Cluster-ID", status.Header.ClusterId.ToString("x", CultureInfo.InvariantCulture));
        var url = new Uri(new Uri($"{cluster.Members.Nodes[member].Settings.PeerUrl}"), "/members/states");
        return StateReport.Decode(await client.GetByteArrayAsync(url))!.Hashes[^1];
    }
}
