using Kv.Operator.Access.Users;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Members;

/// <summary>Every change of users or roles makes the operator's JWT stale, including its own changes.</summary>
[Quick]
public sealed class StaleTokenTests
{
    [Fact]
    public async Task Many_users_are_created_in_one_pass_without_a_refusal()
    {
        await using var member = new JwtMember();
        using var api = new MemoryApi(new CallFaultInjector(), TimeProvider.System);
        for (int number = 0; number < 16; number++)
        {
            api.Add(new V1KvUser
            {
                Metadata = new() { Name = $"user-{number}", NamespaceProperty = "default" },
                Spec = new KvUserSpec { Cluster = "demo" },
            });
        }

        var cluster = new V1KvCluster { Metadata = new() { Name = "demo", NamespaceProperty = "default", Uid = "1" } };
        cluster.Spec.Tls = Ports.Plain;
        var layout = new ClusterLayout(cluster, new OperatorDefaults());
        var statuses = new UserStatus(api, events: null!, TimeProvider.System); // only a problem causes an event
        var pass = new UserPass(api, layout, await member.StartAsync(), new AuthMemory(), statuses, TimeProvider.System)
        {
            Issuer = new UserIssuer(null, null),
            IsEnabled = true,
            Enforcement = Enforcement.On,
            Revocations = new RevocationPass(api, layout, DateTimeOffset.UnixEpoch),
            Reserved = [],
        };

        Assert.True(await pass.RunAsync(api.All<V1KvUser>(), CancellationToken.None));
        Assert.All(api.All<V1KvUser>(), user => Assert.Equal(UserStatus.Ready, user.Status.Phase));
        Assert.Equal(0, member.Refusals);
    }

    [Fact]
    public async Task A_call_outlasts_a_burst_of_changes_by_another_client()
    {
        await using var member = new JwtMember { OvertakenLogins = 4 };
        AuthStoreClient store = await member.StartAsync();

        await store.AddRoleAsync("role");

        Assert.Single(member.Changes, change => change == "add role");
    }
}
