using k8s.Models;
using Kv.Operator.Api;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

[OutsideGate("PreferredLeaderTests and LeaderPriorityTests move the leader by priority.")]
public sealed class LeaderZoneScenarios(ScenarioFixture site) : IClassFixture<ScenarioFixture>
{
    [Fact]
    public async Task The_leader_moves_to_a_preferred_zone_without_a_restart_and_a_typo_is_named()
    {
        await using ScenarioCluster cluster = await ScenarioCluster.CreateAsync(site, "lead", it => it.Replicas = 3);
        KvClusterStatus status = (await cluster.UntilReadyAsync()).Status;
        string[] pods = [.. cluster.Pods.Select(pod => pod.Uid()).Order()];
        var follower = status.Members!.First(member => member.Name != status.Leader);
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed: 1);

        await cluster.ChangeAsync("""{"preferredLeaderZones":["typo"]}""");
        V1KvCluster told = await cluster.UntilAsync("name the typo", each => PlaceOf(each)?.Reason == "NoMemberInZone");
        Assert.Contains($"{follower.Name} in {follower.Zone}", PlaceOf(told)!.Message, StringComparison.Ordinal);

        await cluster.ChangeAsync($$"""{"preferredLeaderZones":["{{follower.Zone}}"]}""");
        V1KvCluster moved = await cluster.UntilAsync("move the leader", each => PlaceOf(each)?.Status == "True");

        Assert.Equal(follower.Name, moved.Status.Leader);
        Assert.Equal(pods, cluster.Pods.Select(pod => pod.Uid()).Order());
        await load.MustHoldAsync();
    }

    private static V1Condition? PlaceOf(V1KvCluster cluster) =>
        cluster.Status.Conditions?.FirstOrDefault(each => each.Type == "LeaderPreferred");
}
