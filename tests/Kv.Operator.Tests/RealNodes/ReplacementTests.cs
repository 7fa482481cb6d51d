using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Tests.Scenarios;

namespace Kv.Operator.Tests.RealNodes;

public sealed class ReplacementTests : RealNodeTest
{
    // The operator waits five minutes for a deleted node to return. This makes the wait look finished.
    private const string PendingForLong =
        """{"status":{"conditions":[{"type":"PodScheduled","lastTransitionTime":"2020-01-01T00:00:00Z"}]}}""";

    [RealFact]
    public async Task A_member_whose_local_volume_was_lost_with_its_node_is_replaced_under_the_next_free_number()
    {
        await using ReservedNode node = await ReservedNode.AddAsync();
        await using ScenarioCluster cluster = await CreateAsync(3, spec =>
        {
            node.HostOneMember(spec);
            spec.Storage.StorageClassName = "node-local";
        });
        V1PersistentVolumeClaim leftover = await AddLeftoverClaimAsync(await cluster.UntilReadyAsync());
        string member = node.PodOf(cluster).Name();

        await node.ChangeAsync("off");
        await KubectlAsync("delete", "node", node.Name);
        await KubectlAsync("delete", "pod", member, "--force"); // Kubernetes would do this after a minute.
        await cluster.UntilPodsAsync("have an unschedulable pod", pods => pods.Any(pod =>
            pod.Status.Conditions?.Any(each => each.Reason == "Unschedulable") == true));
        Assert.False(await IsReplacedAsync(cluster, member));
        await KubectlAsync("patch", "pod", member, "--subresource=status", "--patch", PendingForLong);
        await UntilAsync("the replacement", () => IsReplacedAsync(cluster, member));
        Assert.Contains((await cluster.UntilReadyAsync()).Status.Members!, each => each.Name == $"{cluster.Name}-4");

        await cluster.ScaleAsync(2);
        Assert.Contains(
            "block node drains", (await cluster.UntilReadyAsync()).Status.Message, StringComparison.Ordinal);
        await UntilAsync("an event for each change of the membership", async () =>
            await CountEventsAsync("Promote") >= 3 && await CountEventsAsync("Remove") >= 2);
        await KubectlAsync("delete", "pvc", leftover.Name()); // This fails if the operator has deleted it.
    }

    private Task<V1PersistentVolumeClaim> AddLeftoverClaimAsync(V1KvCluster cluster)
    {
        V1PersistentVolumeClaim claim =
            MemberVolume.Build(new ClusterLayout(cluster, new OperatorDefaults()), $"{cluster.Name()}-3");
        claim.SetAnnotation(Names.ClusterUid, "an-earlier-cluster");
        claim.SetAnnotation(Names.InitializedFor, "c1");
        return Site.Client.CreateAsync(claim);
    }

    private async Task<int> CountEventsAsync(string reason) =>
        (await KubectlAsync("get", "events", $"--field-selector=reason={reason}", "-o", "name")).Count('\n');
}
