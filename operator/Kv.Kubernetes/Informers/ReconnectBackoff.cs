using Kv.Kubernetes.Client;

namespace Kv.Kubernetes.Informers;

/// <summary>The backoff before reconnecting. It grows with each failure and resets after a period without failures
/// (client-go's values).</summary>
internal sealed class ReconnectBackoff(TimeProvider time, Jitter jitter)
{
    private static readonly TimeSpan First = TimeSpan.FromSeconds(0.8);
    private static readonly TimeSpan Most = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan GoodAfter = TimeSpan.FromMinutes(2);

    private TimeSpan _next = First;
    private long _failedAt = time.GetTimestamp();

    public TimeSpan Next()
    {
        if (time.GetElapsedTime(_failedAt) >= GoodAfter)
            _next = First;
        _failedAt = time.GetTimestamp();
        var pause = _next;
        _next = _next * 2 > Most ? Most : _next * 2;
        return jitter.Between(pause, pause * 2);
    }
}
