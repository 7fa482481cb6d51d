using k8s.Models;
using Kv.Operator.Api;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>If a member's node is the cause of a problem, the status says so first, and says what happens next.
/// </summary>
[Quick]
public sealed class NodeProblemTests : IDisposable
{
    private readonly Harness _world = new();

    private IList<KvProblem> Problems => _world.Cluster!.Status.Problems!;

    [Fact]
    public async Task A_node_that_is_down_is_the_only_problem_of_its_member()
    {
        SimulatedNodes nodes = await FormAsync();
        DateTimeOffset due = _world.Clock.GetUtcNow().AddMinutes(10);

        nodes.SwitchOff("node-1");
        await _world.RunAsync(minutes: 1);

        KvProblem problem = Assert.Single(Problems);
        Assert.Equal("MemberDown", problem.Reason);
        Assert.Matches($"^The node node-1 is down, so demo-1 .* replaced after {due:u}", problem.Message);
    }

    [Fact]
    public async Task Without_a_quorum_no_replacement_is_promised()
    {
        SimulatedNodes nodes = await FormAsync();

        nodes.SwitchOff("node-1");
        nodes.SwitchOff("node-2");
        await _world.RunAsync(minutes: 1);

        Assert.Contains("demo-1 (its node node-1 is down)", Problems[0].Message, StringComparison.Ordinal);
        Assert.Matches("^The node node-1 is down.*no member can be replaced", Problems[1].Message);
    }

    [Fact]
    public async Task The_member_of_a_drained_local_volume_is_replaced_as_the_status_says()
    {
        SimulatedNodes nodes = await FormAsync();
        nodes.Cordon("node-1");
        nodes.Evict("node-1");
        await _world.RunAsync(minutes: 1);
        Assert.Matches("node-1, which is cordoned. The member is not replaced while", Assert.Single(Problems).Message);

        await _world.RunAsync(minutes: 30);
        Assert.True(_world.Members.IsVoter("demo-1"));

        _world.Api.MarkDeleted<V1PersistentVolumeClaim>("data-demo-1");
        await _world.SettleAsync();
        Assert.False(_world.Members.IsVoter("demo-1"));
    }

    [Fact]
    public async Task A_local_volume_on_a_drained_node_that_is_down_waits_for_the_node_timeout()
    {
        SimulatedNodes nodes = await FormAsync();
        nodes.Cordon("node-1");
        nodes.Evict("node-1");
        await _world.RunAsync(minutes: 1);

        nodes.SwitchOff("node-1");
        await _world.RunAsync(minutes: 1);

        Assert.Matches("node-1, which is down.*replaced.*600 seconds", Assert.Single(Problems).Message);
    }

    public void Dispose() => _world.Dispose();

    private async Task<SimulatedNodes> FormAsync()
    {
        var nodes = new SimulatedNodes(_world, 4, SimulatedNodes.Host);
        await _world.SettleAsync();
        return nodes;
    }
}
