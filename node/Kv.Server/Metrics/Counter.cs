namespace Kv.Server.Metrics;

/// <summary>A metric with a single numeric value.</summary>
public interface IScalar
{
    double Value { get; }
}

/// <summary>A monotonic counter, cheap enough to update on every request.</summary>
public sealed class Counter : IScalar
{
    private readonly StripedCounters _stripes = new(length: 1);
    private Func<long>? _source;

    public double Value => _stripes.Sum(0) + (_source?.Invoke() ?? 0);

    public void Increment() => Interlocked.Increment(ref _stripes.CurrentStripe()[0]);

    public void Add(long count) => Interlocked.Add(ref _stripes.CurrentStripe()[0], count);

    /// <summary>Adds an external count, such as a field owned by one lane. The callback runs only when metrics are
    /// collected.</summary>
    public void ReadFrom(Func<long> source) => _source = source;
}

/// <summary>A number that goes up and down.</summary>
public sealed class Gauge : IScalar
{
    private double _value;
    private Func<double>? _source;

    public double Value => _source?.Invoke() ?? Volatile.Read(ref _value);

    public void Set(double value) => Volatile.Write(ref _value, value);

    public void Set(bool value) => Set(value ? 1 : 0);

    public void Increment() => Add(1);

    public void Decrement() => Add(-1);

    public void Add(double change)
    {
        double seen = Volatile.Read(ref _value);
        while (true)
        {
            double before = Interlocked.CompareExchange(ref _value, seen + change, seen);
            if (before.Equals(seen))
                return;
            seen = before;
        }
    }

    /// <summary>Makes the gauge report the callback's value. The callback runs only when metrics are collected.
    /// </summary>
    public void ReadFrom(Func<double> source) => _source = source;
}
