using Kv.Operator.Tests.Health;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A full prefix is a problem only in a cluster that has members to refuse its keys.</summary>
[Quick]
public sealed class FullPrefixTests
{
    [Fact]
    public async Task A_full_prefix_is_not_listed_while_the_cluster_is_hibernated()
    {
        using var world = new Harness();
        world.Members.FullPrefixes = ["/tenant/"];
        await world.SettleAsync();
        await world.RunAsync(minutes: 2);
        Assert.Contains("PrefixFull", HealthViews.ReasonsOf(world.Cluster!));

        world.Change(cluster => cluster.Spec.Hibernated = true);
        await world.StepUntilAsync(() => world.Cluster!.Status.Hibernation?.Step == "Asleep");
        await world.RunAsync(minutes: 2);
        Assert.DoesNotContain("PrefixFull", HealthViews.ReasonsOf(world.Cluster!));

        world.Change(cluster => cluster.Spec.Hibernated = null);
        await world.SettleAsync();
        await world.RunAsync(minutes: 2);
        Assert.Contains("PrefixFull", HealthViews.ReasonsOf(world.Cluster!));
    }
}
