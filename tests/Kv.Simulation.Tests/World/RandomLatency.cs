namespace Kv.Simulation.Tests.World;

/// <summary>Draws random durations. Most are near the usual value, but a few are much longer, as with a busy disk or
/// scheduler.</summary>
internal sealed class RandomLatency(SimulatedWorld world, TimeSpan usual)
{
    private const double HiccupChance = 0.01;
    private const int HiccupTimesMax = 50;

    /// <summary>The multiplier applied to the usual duration.</summary>
    public double Factor { get; set; } = 1;

    public TimeSpan Draw()
    {
        double times = Factor * (0.5 + world.Random.NextDouble());
        if (world.Chance(HiccupChance))
            times *= 1 + world.Random.Next(HiccupTimesMax);
        return usual * times;
    }
}
