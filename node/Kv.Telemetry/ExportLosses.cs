namespace Kv.Telemetry;

/// <summary>Counts telemetry that could not be exported. Reports are rate-limited, so that an unreachable collector
/// does not flood the log. Thread-safe.</summary>
/// <param name="tell">Receives the signal's name and the number lost since the last report.</param>
public sealed class ExportLosses(string signal, TimeProvider clock, Action<string, long> tell)
{
    /// <summary>The minimum time between two reports for the same signal.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();
    private long _untold;
    private long? _toldAt;

    /// <summary>The total number lost so far.</summary>
    public long Total { get; private set; }

    public void Add(long count)
    {
        long toTell;
        lock (_lock)
        {
            Total += count;
            _untold += count;
            if (_toldAt is { } last && clock.GetElapsedTime(last) < Pause)
                return;
            _toldAt = clock.GetTimestamp();
            toTell = _untold;
            _untold = 0;
        }

        tell(signal, toTell);
    }
}
