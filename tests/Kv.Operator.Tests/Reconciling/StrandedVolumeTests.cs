using k8s.Models;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

[Quick]
public sealed class StrandedVolumeTests
{
    /// <summary>The member's claim stays bound, and its pod waits for a node that no longer exists.</summary>
    [Theory]
    [InlineData("gone", true)]
    [InlineData("there", false)]
    [InlineData("unknown", false)]
    [InlineData("gone", true, "topology.topolvm.io/node")]
    [InlineData("gone", true, "openebs.io/nodename")]
    [InlineData("there", false, "openebs.io/nodename")]
    [InlineData("gone", false, "topology.ebs.csi.aws.com/zone")]
    public async Task A_local_volume_is_lost_with_its_node(
        string node, bool isReplaced, string key = "kubernetes.io/hostname")
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.Api.Add(VolumeOn(key, "old-host"));
        if (node == "there")
        {
            harness.Api.Add(new V1Node
            {
                Metadata = new()
                {
                    Name = "old",
                    Labels = new Dictionary<string, string> { [key] = "old-host" },
                },
            });
        }

        if (node == "unknown")
            harness.CallFaultInjector.Forbid = call => call.What == "list V1Node";
        harness.Api.Change<V1PersistentVolumeClaim>("data-demo-1", claim => claim.Spec.VolumeName = "disk");
        harness.Kubelet.Problems["demo-1"] = PodProblem.Unschedulable;
        harness.Api.MarkDeleted<V1Pod>("demo-1");

        for (int step = 0; step < 100; step++)
            await harness.StepAsync();
        Assert.True(harness.Members.IsVoter("demo-1"));
        for (int step = 0; step < 200; step++)
            await harness.StepAsync();

        Assert.Equal(!isReplaced, harness.Members.IsVoter("demo-1"));
        Assert.Equal(node == "unknown", harness.Cluster!.Status.Conditions!.Any(
            condition => condition.Message?.Contains("lacks permission", StringComparison.Ordinal) == true));
    }

    internal static V1PersistentVolume VolumeOn(string key, string host) => new()
    {
        Metadata = new() { Name = "disk" },
        Spec = new V1PersistentVolumeSpec
        {
            NodeAffinity = new V1VolumeNodeAffinity
            {
                Required = new V1NodeSelector
                {
                    NodeSelectorTerms =
                    [
                        new V1NodeSelectorTerm
                        {
                            MatchExpressions =
                            [
                                new V1NodeSelectorRequirement
                                {
                                    Key = key, OperatorProperty = "In", Values = [host],
                                },
                            ],
                        },
                    ],
                },
            },
        },
    };
}
