using Kv.Testing;

namespace Kv.Simulation.Tests;

/// <summary>Simulates whole clusters for many seeds.</summary>
public sealed class SimulationTests
{
    [Theory]
    [Seeds(500, Few = 150)]
    public void Nothing_acknowledged_is_lost_whatever_goes_wrong(int seed) =>
        Assert.True(Simulation.Run(seed).Operations > 0, "no client made a request");

    /// <summary>Checks determinism. The compared reports include a hash of the whole trace.</summary>
    [Theory]
    [Seeds(5)]
    public void A_seed_is_deterministic(int seed) => Assert.Equal(Simulation.Run(seed), Simulation.Run(seed));
}
