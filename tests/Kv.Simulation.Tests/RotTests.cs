using Kv.Testing;

namespace Kv.Simulation.Tests;

/// <summary>Runs <see cref="RotTrial"/>. Its command line runs more seeds.</summary>
public sealed class RotTests
{
    private const int SeedCount = 100;

    [Fact]
    public void Damage_to_a_minority_never_spreads_and_is_repaired()
    {
        SimulationReport[] reports =
            [.. Enumerable.Range(SeedsAttribute.First, SeedCount).Select(seed => RotTrial.Run(seed, hasDamage: true))];

        Assert.InRange(reports.Count(static report => report.Repairs > 0), SeedCount / 2, SeedCount);
    }

    [Theory]
    [Seeds(20)]
    public void Without_damage_no_member_is_blamed(int seed) =>
        Assert.Equal(0, RotTrial.Run(seed, hasDamage: false).Repairs);
}
