using k8s.Models;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>A cluster of three loses the node of one member while clients write and read.</summary>
public abstract class NodeLoss : RealNodeTest
{
    private protected async Task LoseNodeAsync(string fault, string repair)
    {
        await using ReservedNode node = await ReservedNode.AddAsync();
        await using ScenarioCluster cluster = await CreateAsync(3, spec =>
        {
            node.HostOneMember(spec);
            spec.Storage.StorageClassName = "node-local";
            spec.Repair = new() { NodeTimeoutSeconds = 5 };
        });
        await cluster.UntilReadyAsync();
        V1Pod lost = node.PodOf(cluster);
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed: 1);

        await node.ChangeAsync(fault);

        // The deletion timestamp is the end of the grace period. A live kubelet would have ended the pod by then.
        await UntilAsync("the replacement, or the end of the pod's grace period", async () =>
            await IsReplacedAsync(cluster, lost.Name())
            || cluster.Pods.Any(pod => pod.Uid() == lost.Uid() && pod.DeletionTimestamp() < DateTime.UtcNow));
        await load.MoreAsync(50, ScenarioCluster.WaitTimeout);
        await cluster.UntilAsync("be available", current => ScenarioCluster.IsTrue(current, "Available"));
        bool isReplaced = await IsReplacedAsync(cluster, lost.Name());
        if (isReplaced)
            await cluster.UntilReadyAsync();

        await node.ChangeAsync(repair);
        await UntilHealedAsync(cluster, pod => pod.Uid() != lost.Uid());
        await load.MustHoldAsync();
        Assert.True(isReplaced, $"{lost.Name()} was not replaced while its pod was stuck in Terminating.");
    }

    private protected static async Task UntilHealedAsync(ScenarioCluster cluster, Func<V1Pod, bool> isWanted)
    {
        await cluster.UntilPodsAsync(
            "serve", pods => pods.Count == 3 && pods.All(pod => isWanted(pod) && ScenarioCluster.IsServing(pod)));
        await cluster.UntilReadyAsync();
    }
}

// One class each, so that they run side by side.
[OutsideGate("WholeLifeTests switches a node off.")]
public sealed class SwitchedOffNodeTests : NodeLoss
{
    [RealFact]
    public Task A_member_on_a_node_that_is_switched_off_is_replaced() => LoseNodeAsync("off", "on");
}

[OutsideGate("The gate switches the node off instead.")]
public sealed class CutOffNodeTests : NodeLoss
{
    [RealFact]
    public Task A_member_on_a_node_that_is_cut_off_is_replaced() => LoseNodeAsync("disconnect", "connect");
}

[OutsideGate("VolumeSafetyTests simulates evictions, and WholeLifeTests replaces each pod under load.")]
public sealed class DrainTests : NodeLoss
{
    [RealFact]
    public async Task A_drain_moves_a_member_to_another_node_with_its_volume()
    {
        await using ReservedNode node = await ReservedNode.AddAsync();
        await using ScenarioCluster cluster = await CreateAsync(3, node.HostOneMember);
        await cluster.UntilReadyAsync();
        string member = node.PodOf(cluster).Name();
        string volume = await Site.VolumeOfAsync($"data-{member}");
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed: 1);

        await KubectlAsync("drain", node.Name, "--delete-emptydir-data"); // a member's /tmp is an emptyDir
        await UntilHealedAsync(cluster, pod => pod.Spec.NodeName != node.Name);

        Assert.False(await IsReplacedAsync(cluster, member));
        Assert.Equal(volume, await Site.VolumeOfAsync($"data-{member}"));
        await load.MustHoldAsync();
    }
}
