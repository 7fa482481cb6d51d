namespace Kv.Kubernetes.Client;

/// <summary>Randomizes delays so that timers do not all fire at once. Thread-safe.</summary>
public sealed class Jitter(Random random)
{
    private readonly Lock _lock = new();

    /// <summary>At least <paramref name="least"/>, less than <paramref name="most"/>.</summary>
    public TimeSpan Between(TimeSpan least, TimeSpan most)
    {
        lock (_lock)
            return least + ((most - least) * random.NextDouble());
    }

    /// <summary>The given duration, plus or minus a random amount up to the given fraction of it.</summary>
    public TimeSpan Around(TimeSpan middle, double part) => Between(middle * (1 - part), middle * (1 + part));
}
