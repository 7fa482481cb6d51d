namespace Kv.Peers;

/// <summary>Limits a repeating log line to one per interval. Thread-safe.</summary>
public sealed class LogThrottle(TimeSpan interval, TimeProvider time)
{
    private readonly Lock _lock = new();
    private long? _last;

    public bool TryPass()
    {
        lock (_lock)
        {
            if (_last is { } last && time.GetElapsedTime(last) < interval)
                return false;
            _last = time.GetTimestamp();
            return true;
        }
    }
}
