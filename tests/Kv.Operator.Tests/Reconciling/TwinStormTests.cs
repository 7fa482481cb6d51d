using Kv.Operator.Api;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Mixes mistakes in the spec with reboots, drains and lost pods, beside a <see cref="PassiveTwin"/>.
/// </summary>
[Quick]
public sealed class TwinStormTests
{
    /// <summary>A minute, in steps of one pass each.</summary>
    private const int Soon = 30;

    [Theory]
    [Seeds(100, Few = 8)]
    [InlineData(720167)] // a member returns to the node that was found for a replacement
    [InlineData(730692)] // that node is drained
    public async Task The_cluster_soon_has_a_quorum_whenever_its_passive_twin_has_one(int seed)
    {
        var random = new Random(seed);
        using var world = new Harness(random.Next(5) == 0 ? 5 : 3, isCacheBehind: true);
        SimulatedNodes nodes = Build(world, random);
        await world.SettleAsync();
        var twin = new PassiveTwin(world, nodes);

        for (int round = 0; round < 12; round++)
        {
            world.Events.Add($"Storm: {Disturb(world, nodes, random)}");
            world.CallFaultInjector.Strike = CallFaultStrategies.Storm(random, percent: random.Next(4));
            await RunAsync(world, twin, steps: random.Next(14), TimeSpan.FromSeconds(random.Next(2) * 100));
        }

        world.CallFaultInjector.Strike = null;
        world.Change(cluster => Mistakes.Revert(cluster.Spec));
        nodes.Names.ToList().ForEach(nodes.Restore);
        await world.SettleAsync();
    }

    /// <summary>Five members get no spare node, because two of them are removed for one place.</summary>
    private static SimulatedNodes Build(Harness world, Random random)
    {
        int replicas = world.Cluster!.Spec.Replicas;
        SpreadRule AnyRule() => random.Next(2) == 0 ? SpreadRule.Required : SpreadRule.Preferred;
        world.Change(cluster => cluster.Spec.Scheduling = new SchedulingSpec
        {
            NodeSpread = replicas == 5 ? SpreadRule.Required : AnyRule(),
            ZoneSpread = AnyRule(),
        });
        int spare = replicas == 5 ? 0 : random.Next(2) * random.Next(1, 4);
        return new(world, replicas + spare, random.Next(2) == 0 ? SimulatedNodes.Host : SimulatedNodes.Zone);
    }

    private static string Disturb(Harness world, SimulatedNodes nodes, Random random)
    {
        string node = random.GetItems(nodes.Names.ToArray(), 1)[0];
        string mistake = random.GetItems(Mistakes.All.Keys.ToArray(), 1)[0];
        string[] lost = [.. nodes.Names.Where(each => !nodes.IsUsable(each))];
        void Edit(Action<KvClusterSpec> change) => world.Change(cluster => change(cluster.Spec));
        (string what, Action act) = random.Next(14) switch
        {
            < 3 => (mistake, () => Edit(Mistakes.All[mistake])),
            3 => ("revert", () => Edit(Mistakes.Revert)),
            4 => ("window", () => Edit(spec => spec.RolloutWindows = Mistakes.Window())),
            5 => ("good change", () => Edit(spec => spec.Options = new() { MaxTxnOps = random.Next(1, 999) })),
            6 => ($"drain {node}", (Action)(() => nodes.Cordon(node)) + (() => nodes.Evict(node))),
            7 => ($"delete pods on {node}", () => nodes.Evict(node)),
            < 11 when lost.Length > 0 => ($"restore {lost[0]}", () => nodes.Restore(lost[0])),
            _ => ($"switch off {node}", (Action)(() => nodes.SwitchOff(node))),
        };
        act();
        return what;
    }

    /// <summary>Goes on while only the twin serves. It also lets a replacement get its vote, because the cluster is
    /// one voter short until then.</summary>
    private static async Task RunAsync(Harness world, PassiveTwin twin, int steps, TimeSpan pause)
    {
        int behind = 0;
        bool IsShort() => world.Members.VoterCount != world.Cluster!.Spec.Replicas;
        for (int step = 0; step < steps || behind > 0 || (IsShort() && step < steps + Soon); step++)
        {
            world.Members.Write();
            await world.StepAsync();
            twin.Follow();
            behind = twin.HasQuorum && !world.Members.HasQuorum() ? behind + 1 : 0;
            if (behind > Soon)
                Assert.Fail($"Only the twin has a quorum. {world.Tell()}");
            if (behind == 0 && step < steps)
                world.Clock.Advance(pause);
            else
                world.CallFaultInjector.Strike = null;
        }
    }
}
