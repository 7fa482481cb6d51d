using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters.Observing.Trends;

/// <summary>Compares successive samples of one member's metrics, to tell whether the member is catching up with the
/// leader or is stuck. The first sample may count as progress although there is nothing to compare it with, so that an
/// operator that has just started does not interrupt the transfer of a snapshot.</summary>
internal sealed class CatchUpWatch
{
    /// <summary>The number of snapshot transfers after which receiving more bytes no longer counts as progress. A
    /// member whose transfer starts over again and again keeps receiving bytes, but never catches up.</summary>
    private const int AttemptsMax = 5;

    /// <summary>The number of failed snapshot transfers in a row from which a member counts as unable to receive a
    /// snapshot. Fewer failures can be explained by changes of the leader.</summary>
    private const int FailuresMax = 3;

    /// <summary>How long receiving the leader's snapshot counts as progress, if the member's release does not report
    /// how many bytes it has received.</summary>
    private static readonly TimeSpan UncountedMax = TimeSpan.FromHours(1);

    private CatchUpMetrics? _last;
    private DateTimeOffset? _receivingSince;
    private long _lowestLag = long.MaxValue;
    private long _attempts;
    private long _attemptBytes;
    private long _furthestAttemptBytes;
    private long _failures;

    public DateTimeOffset? AdvancedAt { get; private set; }

    /// <summary>A clause for the status that describes the member's latest progress.</summary>
    public string Text { get; private set; } = "";

    /// <summary>The size of the member's present database. The member keeps that database until it has received a whole
    /// snapshot, so its volume needs room for both.</summary>
    public long StoreBytes => _last?.StoreBytes ?? 0;

    public bool FailsToReceive => _failures >= FailuresMax;

    /// <summary>Compares a new sample of a member's metrics with the last sample, and notes whether the member is
    /// catching up with the leader. Progress is either receiving more of the leader's snapshot, or being fewer log
    /// entries behind than before.</summary>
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

        // A busy member is receiving or loading a snapshot.
        if (sample.IsBusy || failures > 0)
            _receivingSince ??= now;
        if (_attempts >= AttemptsMax)
            return;

        long lag = furthest - sample.AppliedIndex;

        // A release that does not count the snapshot's bytes only says that it is busy, which counts for a limited
        // time.
        bool isReceiving = sample.SnapshotBytes is { } bytes
            ? bytes > (last.SnapshotBytes ?? 0)
            : sample.IsBusy && now - _receivingSince < UncountedMax;
        if (isReceiving)
        {
            AdvancedAt = now;
            Text = ProgressText.OfSnapshot(sample.SnapshotBytes ?? 0);
            _lowestLag = long.MaxValue;
        }
        else if (lag > (long)PlanContext.LagMax && lag < _lowestLag)
        {
            AdvancedAt = now;
            Text = ProgressText.OfLag(lag);
            _lowestLag = lag;
        }
    }

    /// <summary>Notes a restart of the member, which ends any snapshot transfer.</summary>
    /// <param name="wasDiskFull">Whether the member exited because its disk was full. That counts as a failed transfer,
    /// because a snapshot that fills the volume leaves no room for the log.</param>
    public void OnRestart(bool wasDiskFull)
    {
        CountAttempts(ended: 1, bytes: 0);
        if (wasDiskFull && _receivingSince is not null)
            _failures++;
    }

    /// <summary>Counts the transfers of the leader's snapshot that have ended. After too many of them, the member
    /// counts as stuck. The leader retries a transfer at once, so a brief problem can use up all attempts. The count
    /// therefore starts over when a transfer gets twice as far as any earlier transfer, which can happen only a few
    /// times.</summary>
    /// <param name="ended">The number of transfers that have succeeded or failed since the last call.</param>
    /// <param name="bytes">The snapshot bytes that the member has received since the last call.</param>
    private void CountAttempts(long ended, long bytes)
    {
        _attempts += ended;
        _attemptBytes += bytes;
        if (ended > 0)
        {
            _furthestAttemptBytes = Math.Max(_furthestAttemptBytes, _attemptBytes);
            _attemptBytes = 0;
        }
        else if (_attemptBytes > 2 * _furthestAttemptBytes)
        {
            _attempts = 0;
        }
    }
}
