namespace Kv.Simulation.Tests.World;

/// <summary>A host's clock. Each has a random offset and may run fast or slow.</summary>
internal sealed class SimulatedClock(SimulatedWorld world) : TimeProvider
{
    private static readonly DateTimeOffset Beginning = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private TimeSpan _shown = TimeSpan.FromSeconds(world.Random.Next(100));
    private TimeSpan _since;
    private double _rate = 1;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <summary>The clock's speed relative to simulation time.</summary>
    public double Rate
    {
        get => _rate;
        set
        {
            _shown = Shown;
            _since = world.Now;
            _rate = value;
        }
    }

    private TimeSpan Shown => _shown + ((world.Now - _since) * _rate);

    /// <summary>Converts a duration on this clock to simulation time.</summary>
    public TimeSpan ToTrue(TimeSpan stretch) => stretch / _rate;

    public override long GetTimestamp() => Shown.Ticks;

    public override DateTimeOffset GetUtcNow() => Beginning + Shown;
}
