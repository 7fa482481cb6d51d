using k8s.Models;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A standby's users, and the loss of its node.</summary>
[Quick]
public sealed class StandbyUpkeepTests
{
    [Fact]
    public async Task Its_users_are_ready_and_their_passwords_work_after_the_switchover()
    {
        using SitePair pair = await SitePair.StartAsync(prepare: AddUsers);
        string password = SecretOf(pair.Standby)!.Text("password");
        Assert.Equal("Ready", Assert.Single(pair.Standby.Api.All<V1KvUser>()).Status.Phase);

        await pair.SwitchAsync();

        Assert.Equal(password, pair.Standby.Auth!.PasswordOf("shop"));
    }

    [Fact]
    public async Task A_certificate_is_issued_only_for_a_user_that_the_source_has_as_a_KvUser()
    {
        using SitePair pair = await SitePair.StartAsync();
        pair.Standby.Change(cluster => cluster.Spec.Tls = new() { Client = new() { RequireClientCertificate = true } });
        pair.Standby.Auth = new SimulatedAuth(pair.Standby);
        await pair.StepAsync(10);
        V1KvUser user = Assert.Single(pair.Standby.Api.All<V1KvUser>());
        Assert.Equal("Ready", user.Status.Phase);
        Assert.Null(SecretOf(pair.Standby));

        pair.Source.Auth = new SimulatedAuth(pair.Source);
        await pair.StepAsync(5);

        Assert.NotEmpty(SecretOf(pair.Standby)!.Text("tls.crt"));
    }

    [Fact]
    public async Task It_moves_off_a_dead_node_and_then_deletes_its_old_volume()
    {
        using SitePair pair = await SitePair.StartAsync();
        await LoseNodeAsync(pair);

        await pair.UntilReadyAsync();
        await pair.StepAsync(3);

        Assert.Equal(["data-demo-1"], ClaimsOf(pair.Standby));
        await pair.SwitchAsync();
        Assert.Equal("demo-1", Assert.Single(pair.Standby.Cluster!.Status.Members!).Name);
    }

    [Fact]
    public async Task If_the_bucket_is_lost_too_it_returns_to_its_old_volume_with_the_node()
    {
        using SitePair pair = await SitePair.StartAsync();
        pair.Standby.Site!.Reports = _ => new StandbyStatus { State = StandbyState.Failing };
        await LoseNodeAsync(pair);
        await pair.StepAsync(30);
        Assert.Equal(["data-demo-0", "data-demo-1"], ClaimsOf(pair.Standby));
        Assert.Null(pair.Standby.Cluster!.Status.Standby!.Revision);

        pair.Standby.Kubelet.Frozen.Clear();
        pair.Standby.Api.Remove<V1Node>("node-demo-standby");
        await pair.StepAsync(5);

        Assert.Equal(["data-demo-0"], ClaimsOf(pair.Standby));
    }

    [Fact]
    public async Task Its_old_volume_stays_if_the_archive_is_another_clusters_by_then()
    {
        using SitePair pair = await SitePair.StartAsync();
        await pair.AskAsync(PromotionMode.Forced, confirms: false);
        await LoseNodeAsync(pair);
        pair.Standby.Site!.Reports = status => status with { ClusterId = "e3b7" };

        await pair.UntilAsync(() => SitePair.ReasonOf(pair.Standby, "Following") == "Replaying");
        await pair.StepAsync(5);

        Assert.Equal(["data-demo-0", "data-demo-1"], ClaimsOf(pair.Standby));
        Assert.Equal(RestorePhase.Expired, pair.Restore.Status.Phase);
    }

    private static void AddUsers(SitePair pair)
    {
        foreach (Harness world in pair.Both)
            world.Auth = new SimulatedAuth(world);
    }

    private static V1Secret? SecretOf(Harness world) =>
        world.Api.All<V1Secret>().SingleOrDefault(secret => secret.Name() == "shop");

    private static string[] ClaimsOf(Harness world) =>
        [.. world.Api.All<V1PersistentVolumeClaim>().Select(claim => claim.Name()).Order(StringComparer.Ordinal)];

    private static async Task LoseNodeAsync(SitePair pair)
    {
        pair.Standby.Kubelet.LoseNodeOf("demo-standby");
        pair.Standby.Api.MarkDeleted<V1Pod>("demo-standby");
        await pair.StepAsync(280);
        Assert.Equal(["data-demo-0"], ClaimsOf(pair.Standby));
        await pair.UntilAsync(() => ClaimsOf(pair.Standby).Length == 2);
    }
}
