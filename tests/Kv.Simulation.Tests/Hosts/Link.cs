using Kv.Simulation.Tests.World;

namespace Kv.Simulation.Tests.Hosts;

/// <summary>A one-way network link between two hosts.</summary>
/// <param name="delay">The typical message latency.</param>
internal sealed class Link(SimulatedWorld world, TimeSpan delay)
{
    private readonly RandomLatency _latency = new(world, delay);

    public bool IsCut { get; set; }

    /// <summary>The probability that a message is lost.</summary>
    public double Loss { get; set; }

    /// <summary>The probability that a message is delivered twice.</summary>
    public double Doubling { get; set; }

    /// <summary>The latency multiplier.</summary>
    public double Slowness
    {
        get => _latency.Factor;
        set => _latency.Factor = value;
    }

    public void Heal()
    {
        IsCut = false;
        Loss = 0;
        Doubling = 0;
        Slowness = 1;
    }

    public bool Loses() => IsCut || (Loss > 0 && world.Chance(Loss));

    public bool Doubles() => Doubling > 0 && world.Chance(Doubling);

    public TimeSpan Draw() => _latency.Draw();
}
