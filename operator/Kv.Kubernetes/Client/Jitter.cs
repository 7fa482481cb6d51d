namespace Kv.Kubernetes.Client;

/// <summary>Randomizes delays so that timers do not all fire at once. Thread-safe.</summary>
public sealed class Jitter(Random random)
{
    private readonly Lock _lock = new();

    /// <summary>Returns a random duration that is at least <paramref name="least"/> and less than
    /// <paramref name="most"/>.</summary>
    public TimeSpan Between(TimeSpan least, TimeSpan most)
    {
        lock (_lock)
            return least + ((most - least) * random.NextDouble());
    }

    /// <summary>Returns a random duration that differs from <paramref name="middle"/> by at most the fraction
    /// <paramref name="part"/>.</summary>
    public TimeSpan Around(TimeSpan middle, double part) => Between(middle * (1 - part), middle * (1 + part));
}
