using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>The harness also checks that no voter is removed, and no volume deleted, too early.</summary>
[Quick]
public sealed class VolumeSafetyTests
{
    [Theory]
    [InlineData(true, "waiting: ContainerCreating; the kubelet reports FailedMount: driver not found")]
    [InlineData(false, "its container kv-node is waiting: ContainerCreating")]
    public async Task A_pod_that_does_not_start_is_reported_and_keeps_its_volume(bool mayReadEvents, string cause)
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.CallFaultInjector.Forbid = call => !mayReadEvents && call.What == "list Corev1Event";
        harness.Kubelet.Problems["demo-1"] = PodProblem.NotStarting;
        harness.Api.MarkDeleted<V1Pod>("demo-1");
        await harness.RunAsync(minutes: 1);
        harness.Api.Add(new Corev1Event
        {
            Metadata = new() { Name = "warning", NamespaceProperty = "default" },
            InvolvedObject = new() { Uid = harness.Api.All<V1Pod>()[1].Uid() },
            Reason = "FailedMount",
            Message = "driver not found.",
        });

        await harness.RunAsync(minutes: 20);

        Assert.Equal("PodNotStarting", ConditionOf(harness, "Degraded").Reason);
        Assert.EndsWith($"{cause}).", harness.Cluster!.Status.Message, StringComparison.Ordinal);
        harness.Kubelet.Problems.Clear();
        await harness.SettleAsync();
        Assert.Equal(0, harness.CallFaultInjector.CountOf("remove"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task If_all_claims_are_deleted_the_members_serve_until_their_replacements_vote(int replicas)
    {
        using var harness = new Harness(replicas);
        await harness.SettleAsync();
        foreach (V1PersistentVolumeClaim claim in harness.Api.All<V1PersistentVolumeClaim>())
            harness.Api.MarkDeleted<V1PersistentVolumeClaim>(claim.Name());

        await harness.StepUntilAsync(() =>
        {
            Assert.InRange(harness.Members.VoterCount, replicas, replicas + 1);
            return harness.IsInDesiredState();
        });

        Assert.Equal(replicas, harness.CallFaultInjector.CountOf("remove"));
    }

    [Fact]
    public async Task A_cluster_is_degraded_until_the_replacement_of_a_dead_member_votes()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.Kubelet.LoseNodeOf("demo-1");
        await harness.StepUntilAsync(() => !harness.Members.IsVoter("demo-1"));

        await harness.StepUntilAsync(() =>
        {
            Assert.Equal("True", ConditionOf(harness, "Degraded").Status);
            return harness.Members.VoterCount == 3;
        });

        await harness.StepUntilAsync(() => ConditionOf(harness, "Degraded").Status == "False", stepsMax: 5);
    }

    [Theory]
    [InlineData("kubernetes.io/hostname", 1, "IfHealthyBudget")]
    [InlineData("topology.kubernetes.io/zone", 0, "AlwaysAllow")]
    public async Task The_only_member_is_not_evicted_from_the_node_that_holds_its_data(
        string key, int minAvailable, string unhealthyPolicy)
    {
        using var harness = new Harness(1);
        await harness.SettleAsync();

        harness.Api.Add(StrandedVolumeTests.VolumeOn(key, "here"));
        harness.Api.Change<V1PersistentVolumeClaim>("data-demo-0", claim => claim.Spec.VolumeName = "disk");
        await harness.SettleAsync();

        V1PodDisruptionBudgetSpec budget = harness.Api.All<V1PodDisruptionBudget>().Single().Spec;
        Assert.Equal(minAvailable, budget.MinAvailable!.ToInt());
        Assert.Equal(unhealthyPolicy, budget.UnhealthyPodEvictionPolicy);
        Assert.Equal(
            minAvailable == 1,
            ConditionOf(harness, "FaultTolerant").Message.Contains("blocks its eviction", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("""{"error":"checksum mismatch","exit-reason":"DatabaseDamaged"}""", false)]
    [InlineData("member/wal/0.wal: checksum mismatch", true)]
    [InlineData("cannot resolve demo-0.demo-peers", true)]
    public async Task The_volume_of_a_crashing_member_is_deleted_only_if_the_error_names_the_data(
        string error, bool isKept)
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        RepairTests.Crash(harness, "kv-node", "Error", error, restarts: 9);
        await harness.StepUntilAsync(() => !harness.Members.IsVoter("demo-1"));

        harness.Kubelet.Frozen.Clear();
        await harness.SettleAsync();

        Assert.Equal(isKept ? "true" : null, harness.ClaimOf("demo-1")?.GetLabel(Names.Retained));
    }

    private static V1Condition ConditionOf(Harness harness, string type) =>
        harness.Cluster!.Status.Conditions!.Single(each => each.Type == type);
}
