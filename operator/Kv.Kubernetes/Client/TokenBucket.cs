namespace Kv.Kubernetes.Client;

/// <summary>Limits the average rate and allows a burst after an idle period. If the bucket is empty, the caller
/// reserves a future token and gets the time to wait, so callers proceed in arrival order.</summary>
internal sealed class TokenBucket(double perSecond, int burst, TimeProvider time)
{
    private readonly Lock _lock = new();
    private double _tokens = burst;
    private long _filledAt = time.GetTimestamp();

    /// <summary>Takes a token, or reserves a future one if the bucket is empty.</summary>
    /// <returns>How long to wait for the token.</returns>
    public TimeSpan Take()
    {
        lock (_lock)
        {
            Fill();
            _tokens--;
            return _tokens >= 0 ? TimeSpan.Zero : TimeSpan.FromSeconds(-_tokens / perSecond);
        }
    }

    /// <summary>Takes a token if one is available now. Returns false, and reserves nothing, if the bucket is
    /// empty.</summary>
    public bool TryTake()
    {
        lock (_lock)
        {
            Fill();
            if (_tokens < 1)
                return false;
            _tokens--;
            return true;
        }
    }

    private void Fill()
    {
        long now = time.GetTimestamp();
        double gained = time.GetElapsedTime(_filledAt, now).TotalSeconds * perSecond;
        _tokens = Math.Min(burst, _tokens + gained);
        _filledAt = now;
    }
}
