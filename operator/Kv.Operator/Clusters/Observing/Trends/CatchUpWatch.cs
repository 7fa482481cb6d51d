using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters.Observing.Trends;

/// <summary>Compares successive metrics of one member, to tell whether it is catching up or stuck. The first sample has
/// nothing to be compared with and may count as progress, so that a new operator interrupts no transfer.</summary>
internal sealed class CatchUpWatch
{
    /// <summary>A member that begins again and again keeps receiving bytes, but never catches up.</summary>
    private const int AttemptsMax = 5;

    /// <summary>Changes of the leader can explain fewer failed transfers.</summary>
    private const int FailuresMax = 3;

    /// <summary>How long the transfers may take if the member's image does not count their bytes.</summary>
    private static readonly TimeSpan UncountedMax = TimeSpan.FromHours(1);

    private CatchUpMetrics? _last;
    private DateTimeOffset? _receivingSince;
    private long _lowestLag = long.MaxValue;
    private long _attempts;
    private long _attemptBytes;
    private long _furthestAttemptBytes;
    private long _failures;

    public DateTimeOffset? AdvancedAt { get; private set; }

    /// <summary>Describes the latest progress.</summary>
    public string Text { get; private set; } = "";

    /// <summary>The size of the database that the member keeps until it has received all of a snapshot.</summary>
    public long StoreBytes => _last?.StoreBytes ?? 0;

    public bool FailsToReceive => _failures >= FailuresMax;

    /// <param name="furthest">The highest Raft index of any member.</param>
    public void Add(CatchUpMetrics sample, long furthest, DateTimeOffset now)
    {
        CatchUpMetrics last = _last ?? sample with { SnapshotBytes = 0 };
        _last = sample;
        long failures = Math.Max(0, sample.FailedTransfers - last.FailedTransfers);
        long completed = Math.Max(0, sample.CompletedTransfers - last.CompletedTransfers);
        _failures = completed > 0 ? 0 : _failures + failures;
        CountAttempts(
            ended: failures + completed,
            bytes: Math.Max(0, (sample.SnapshotBytes - last.SnapshotBytes) ?? 0));
        if (sample.IsBusy || failures > 0)
            _receivingSince ??= now;
        if (_attempts >= AttemptsMax)
            return;

        long lag = furthest - sample.AppliedIndex;
        bool isReceiving = sample.SnapshotBytes is { } bytes
            ? bytes > (last.SnapshotBytes ?? 0)
            : sample.IsBusy && now - _receivingSince < UncountedMax;
        if (isReceiving)
            (AdvancedAt, Text, _lowestLag) = (now, ProgressText.OfSnapshot(sample.SnapshotBytes ?? 0), long.MaxValue);
        else if (lag > (long)PlanContext.LagMax && lag < _lowestLag)
            (AdvancedAt, Text, _lowestLag) = (now, ProgressText.OfLag(lag), lag);
    }

    /// <param name="wasDiskFull">A snapshot that fills the volume can leave no room for the log.</param>
    public void OnRestart(bool wasDiskFull)
    {
        CountAttempts(ended: 1, bytes: 0);
        if (wasDiskFull && _receivingSince is not null)
            _failures++;
    }

    /// <summary>The leader retries at once, so a brief fault can use up all attempts. They are forgiven when a transfer
    /// gets twice as far as any of them, which can happen only a few times.</summary>
    private void CountAttempts(long ended, long bytes)
    {
        _attempts += ended;
        _attemptBytes += bytes;
        if (ended > 0)
            (_furthestAttemptBytes, _attemptBytes) = (Math.Max(_furthestAttemptBytes, _attemptBytes), 0);
        else if (_attemptBytes > 2 * _furthestAttemptBytes)
            _attempts = 0;
    }
}
