namespace Kv.Peers;

/// <summary>A non-blocking limit on the number of concurrent operations.</summary>
internal sealed class ConcurrencyLimit(int max)
{
    private int _taken;

    public bool TryTake()
    {
        if (Interlocked.Increment(ref _taken) <= max)
            return true;
        Interlocked.Decrement(ref _taken);
        return false;
    }

    public void Return() => Interlocked.Decrement(ref _taken);
}
