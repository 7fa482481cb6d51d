using Kv.Simulation.Tests.Faults;
using Kv.Simulation.Tests.World;
using Kv.Testing;

namespace Kv.Simulation.Tests;

/// <summary>Adds clones of members to the faults of a seed.</summary>
public sealed class CloneTests
{
    private const int SeedCount = 30;

    [Theory]
    [Seeds(SeedCount)]
    public void A_clone_harms_no_cluster(int seed)
    {
        Clones? clones = null;
        Simulation.Run(seed, addFault: (world, cluster) => clones = new Clones(world, cluster, isChecked: true));
        Assert.True(clones!.Refusals > 0, "no clone was refused");
    }

    [Fact]
    public void Without_the_check_a_clone_breaks_Raft() => Assert.Contains(Enumerable.Range(1, SeedCount), seed =>
        Record.Exception(() => Simulation.Run(
            seed, traceLines: 0, (world, cluster) => new Clones(world, cluster, isChecked: false)))
        is SimulationFailedException);
}
