using System.Text.Json;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Members that share a node or zone. The first letter of a node's name is its zone.</summary>
[Quick]
public sealed class MoveTests
{
    [Theory]
    [InlineData("a1 b1 c1", "d1", "Spread", "Spread", 0)]
    [InlineData("a1 a1 b1", "c1", "SharedNode", "Spread", 1)]
    [InlineData("a1 a1 a1", "a2 b1 c1", "SharedNode", "Spread", 2)]
    [InlineData("a1 a2 b1", "a3 b2 c1", "SharedZone", "Spread", 1)]
    [InlineData("a1 a1 a2", "a3", "SharedNode", "SingleZone", 1)]
    [InlineData("a1 a1 a1 b1 c1", "", "SharedNode", "Spread", 1)]
    [InlineData("a1 a1 b1 b1 c1", "d1", "Spread", "Spread", 0)]
    [InlineData("a1 a1 a1", "", "SharedNode", "SharedNode", 0)]
    [InlineData("a1 a1 a1", "a2", "SharedNode", "SharedNode", 0)]
    [InlineData("a1 a2 a3", "b1 b2", "SingleZone", "SingleZone", 0)]
    [InlineData("a1 a1", "b1", "TooFewMembers", "TooFewMembers", 0)]
    public async Task Members_are_moved_only_as_far_as_it_helps(
        string placed, string spare, string before, string after, int moves)
    {
        using Harness harness = await PlacedAsync(placed.Split(' '));
        foreach (string node in spare.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            AddNode(harness, node);
        Assert.Equal(before, ToleranceOf(harness).Reason);

        await WaitAsync(harness, hours: 3);

        Assert.Equal((after, moves), (ToleranceOf(harness).Reason, harness.CallFaultInjector.CountOf("remove")));
        Assert.Equal(moves, harness.CallFaultInjector.CountOf("delete V1Pod"));
        Assert.DoesNotContain(("Degraded", "True", "MemberReplacing"), harness.Reasons);
    }

    [Theory]
    [InlineData("cordoned", "No available node")]
    [InlineData("tainted", "No available node")]
    [InlineData("down", "No available node")]
    [InlineData("selector", "No available node")]
    [InlineData("affinity", "sets an affinity")]
    [InlineData("off", "turns spreading off")]
    [InlineData("forbidden", "cannot list the nodes")]
    public async Task No_member_is_moved_to_a_node_that_is_not_allowed(string obstacle, string message)
    {
        using Harness harness = await PlacedAsync("a1", "a1", "b1");
        harness.CallFaultInjector.Forbid = call => obstacle == "forbidden" && call.What == "list V1Node";
        AddNode(harness, "c1", node =>
        {
            node.Spec = new V1NodeSpec
            {
                Unschedulable = obstacle == "cordoned",
                Taints = obstacle == "tainted" ? [new V1Taint { Key = "gpu", Effect = "NoSchedule" }] : null,
            };
            node.Status = new() { Conditions = [new() { Type = "Ready", Status = $"{obstacle != "down"}" }] };
        });
        harness.Change(cluster => cluster.Spec.Scheduling = obstacle switch
        {
            "selector" => new() { NodeSelector = new Dictionary<string, string> { ["disk"] = "fast" } },
            "affinity" => new() { Affinity = JsonElement.Parse("{}") },
            "off" => new SchedulingSpec { NodeSpread = SpreadRule.Off, ZoneSpread = SpreadRule.Off },
            _ => null,
        });

        await WaitAsync(harness, hours: 2);

        Assert.Equal(2, harness.CallFaultInjector.CountOf("add"));
        Assert.Contains(message, ToleranceOf(harness).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, "did not start in time")]
    [InlineData(false, "is no better")]
    public async Task A_move_that_fails_keeps_the_member_and_is_retried_only_after_hours(bool isFull, string why)
    {
        using Harness harness = await PlacedAsync("a1", "a1", "b1");
        AddNode(harness, "c1");
        if (isFull)
            harness.Kubelet.Problems["demo-3"] = PodProblem.Unschedulable;
        else
            harness.Kubelet.Placements["demo-3"] = "b1";

        await WaitAsync(harness, hours: 5);
        Assert.Contains(harness.Events, each => each.Contains(why, StringComparison.Ordinal));
        Assert.Equal(
            ["data-demo-0", "data-demo-1", "data-demo-2"],
            harness.Api.All<V1PersistentVolumeClaim>().Select(claim => claim.Name()));
        Assert.Equal(4, harness.Cluster!.Status.NextMember);

        await WaitAsync(harness, hours: 4);
        Assert.Equal("Spread", ToleranceOf(harness).Reason);
    }

    [Fact]
    public async Task A_new_operator_reports_a_crowded_cluster_for_ten_minutes_before_it_moves_a_member()
    {
        using Harness harness = await PlacedAsync("a1", "a1", "b1");
        AddNode(harness, "c1");
        harness.Clock.Advance(TimeSpan.FromDays(30));
        harness.Change(cluster => cluster.Status.Conditions = []);
        harness.RestartOperator();

        await harness.RunAsync(minutes: 9);
        Assert.Equal(3, harness.Cluster!.Status.NextMember);
        await harness.RunAsync(minutes: 6);

        Assert.Equal("Spread", ToleranceOf(harness).Reason);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_slow_move_is_cancelled_only_if_the_new_member_makes_no_progress(bool isAdvancing)
    {
        using Harness harness = await PlacedAsync("a1", "a1", "b1");
        AddNode(harness, "c1");
        harness.Kubelet.Frozen.Add("demo-3");
        harness.Clock.Advance(TimeSpan.FromHours(1));
        await harness.StepUntilAsync(() => harness.Api.All<V1Pod>().Any(pod => pod.Name() == "demo-3"));
        RepairTests.Start(harness, "demo-3", new StartStatus(StartPhase.Opening, Bytes: 1, isAdvancing));
        harness.Api.Change<V1Pod>("demo-3", pod =>
            pod.Status.ContainerStatuses[0].State.Running.StartedAt = pod.CreationTimestamp());

        harness.Clock.Advance(TimeSpan.FromHours(1));
        await harness.RunAsync(minutes: 1);

        Assert.Equal(isAdvancing ? 0 : 1, harness.CallFaultInjector.CountOf("remove"));
    }

    [Fact]
    public async Task A_move_between_zones_names_only_zones()
    {
        using Harness harness = await PlacedAsync("a1", "a2", "b1");
        AddNode(harness, "c1");

        await WaitAsync(harness, hours: 1);

        V1NodeSelector selector = SpecOf(harness, "demo-3").Affinity.NodeAffinity
            .RequiredDuringSchedulingIgnoredDuringExecution;
        V1NodeSelectorTerm term = Assert.Single(selector.NodeSelectorTerms);
        Assert.Null(term.MatchFields);
        Assert.Equal(["a", "b"], Assert.Single(term.MatchExpressions).Values);
        Assert.Equal("Spread", ToleranceOf(harness).Reason);
    }

    [Fact]
    public async Task With_Karpenter_a_move_between_nodes_avoids_the_members_instead_of_naming_their_nodes()
    {
        using Harness harness = await PlacedAsync("a1", "a1", "a2");
        harness.Api.Add(new V1CustomResourceDefinition { Metadata = new() { Name = "nodepools.karpenter.sh" } });
        AddNode(harness, "a3");

        await WaitAsync(harness, hours: 1);

        V1Affinity affinity = SpecOf(harness, "demo-3").Affinity;
        Assert.Null(affinity.NodeAffinity);
        V1PodAffinityTerm rule = Assert.Single(affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution);
        Assert.Equal(["demo-3"], Assert.Single(rule.LabelSelector.MatchExpressions).Values);
    }

    [Fact]
    public async Task A_scale_up_does_not_skip_the_delay_before_a_move()
    {
        using Harness harness = await PlacedAsync("a1", "b1");
        await WaitAsync(harness, hours: 1);
        AddNode(harness, "c1");
        harness.Kubelet.Placements["demo-2"] = "a1";

        harness.Change(cluster => cluster.Spec.Replicas = 3);
        await harness.RunAsync(minutes: 9);
        Assert.Equal(("SharedNode", 0), (ToleranceOf(harness).Reason, harness.CallFaultInjector.CountOf("remove")));

        await harness.RunAsync(minutes: 10);
        Assert.Equal("Spread", ToleranceOf(harness).Reason);
    }

    private static V1PodSpec SpecOf(Harness harness, string member) =>
        harness.Api.All<V1Pod>().Single(pod => pod.Name() == member).Spec;

    /// <summary>Returns a ready cluster with one member on each of these nodes.</summary>
    internal static async Task<Harness> PlacedAsync(params string[] nodes)
    {
        var harness = new Harness(nodes.Length);
        foreach (string node in nodes.Distinct())
            AddNode(harness, node);
        foreach ((int serial, string node) in nodes.Index())
            harness.Kubelet.Placements[$"demo-{serial}"] = node;
        await harness.SettleAsync();
        return harness;
    }

    private static async Task WaitAsync(Harness harness, int hours)
    {
        for (int hour = 0; hour < hours; hour++)
        {
            harness.Clock.Advance(TimeSpan.FromHours(1));
            await harness.SettleAsync();
        }
    }

    private static V1Condition ToleranceOf(Harness harness) =>
        harness.Cluster!.Status.Conditions!.Single(each => each.Type == "FaultTolerant");

    private static void AddNode(Harness harness, string name, Action<V1Node>? change = null)
    {
        var node = new V1Node { Metadata = new() { Name = name } };
        node.SetLabel("topology.kubernetes.io/zone", name[..1]);
        change?.Invoke(node);
        harness.Api.Add(node);
    }
}
