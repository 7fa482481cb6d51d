using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

[OutsideGate("MoveTests simulates moves.")]
public sealed class CrowdingTests : RealNodeTest
{
    [RealFact]
    public async Task Two_of_three_members_on_one_node_are_reported_and_one_moves_with_its_data()
    {
        string[] nodes = (await KubectlAsync("get", "nodes", "-o", "jsonpath={..metadata.name}")).Split(' ');
        string node = nodes.First(each => !each.StartsWith("reserved-", StringComparison.Ordinal));
        await PodMutation.AddAsync(Site, "01", $$"""
            JSONPatch{ op: "add", path: "/spec/nodeSelector", value: { "kubernetes.io/hostname": "{{node}}" } }
            """);
        await using ScenarioCluster cluster =
            await CreateAsync(3, spec => spec.Storage.StorageClassName = "node-local");
        V1Condition? risk = ToleranceOf(await cluster.UntilReadyAsync());
        Assert.Equal(("False", "SharedNode"), (risk?.Status, risk?.Reason));
        Assert.Contains(node, risk!.Message, StringComparison.Ordinal);

        // The volumes keep the recreated pods on their node, as after a drain.
        await PodMutation.RemoveAsync(Site, "01");
        foreach (string member in new[] { $"{cluster.Name}-0", $"{cluster.Name}-1" })
        {
            string uid = cluster.PodOf(member).Uid();
            await KubectlAsync("delete", "pod", member);
            await cluster.UntilPodsAsync("serve again", pods =>
                pods.Count(pod => pod.Uid() != uid && ScenarioCluster.IsServing(pod)) == 3);
        }

        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed: 1);
        await cluster.ChangeAsync("""{"repair":{"moveAfterSeconds":1}}""");
        V1KvCluster spread = await cluster.UntilAsync("be spread", current =>
            ScenarioCluster.IsReady(current) && ToleranceOf(current)?.Status == "True");

        Assert.Equal(3, spread.Status.Members!.DistinctBy(line => line.Node).Count());
        await load.MustHoldAsync();
    }

    private static V1Condition? ToleranceOf(V1KvCluster cluster) =>
        cluster.Status.Conditions?.FirstOrDefault(each => each.Type == "FaultTolerant");
}
