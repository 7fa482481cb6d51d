namespace Kv.Server.Logging;

/// <summary>Decides which occurrences of one frequent message are logged. As in etcd, those are the first 100 in each
/// second, and then one in 100. Ask before formatting the line, because formatting is most of its cost. Thread-safe.
/// </summary>
internal sealed class LogSampler(TimeProvider time)
{
    public const int LinesPerSecond = 100;
    public const int ThereafterOneIn = 100;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private long _periodStart = time.GetTimestamp();
    private long _countInPeriod;
    private long _omitted;

    /// <summary>Counts an occurrence, and returns whether to log it.</summary>
    /// <param name="omitted">If the result is true, the number of occurrences left out since the last line.</param>
    public bool ShouldLog(out long omitted)
    {
        long now = time.GetTimestamp();
        lock (_lock)
        {
            if (time.GetElapsedTime(_periodStart, now) >= Period)
            {
                _periodStart = now;
                _countInPeriod = 0;
            }

            _countInPeriod++;
            omitted = _omitted;
            bool isLogged = _countInPeriod <= LinesPerSecond || _countInPeriod % ThereafterOneIn == 0;
            _omitted = isLogged ? 0 : _omitted + 1;
            return isLogged;
        }
    }
}
