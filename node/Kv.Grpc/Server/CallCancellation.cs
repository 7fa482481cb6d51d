namespace Kv.Grpc;

/// <summary>Cancels a call when the client or server cancels it, the connection closes or the deadline expires. Most
/// calls never use the token, so the token and its timer are created lazily.</summary>
internal sealed class CallCancellation(TimeProvider time)
{
    // A timeout beyond the range of a timer is treated as no deadline.
    private static readonly TimeSpan LongestTimeout = TimeSpan.FromDays(40);

    // Timers count whole milliseconds on a clock that moves in steps of up to 10 ms, so they can fire that much early.
    // Go's client repeats a call that the server ends before its deadline, even a write.
    private static readonly TimeSpan TimerError = TimeSpan.FromMilliseconds(12);

    private CancellationTokenSource? _source;
    private CancellationTokenRegistration _abort;
    private CancellationToken _cancellationToken;
    private bool _isMade;
    private bool _hasSource;
    private long _dueTimestamp;

    public bool HasDeadline => _dueTimestamp != 0;

    /// <summary>Whether the server can cancel the call: by its deadline, or by <see cref="Cancel"/>.</summary>
    public bool CanServerCancel => HasDeadline || _hasSource;

    public bool IsDeadlineOver => HasDeadline && time.GetTimestamp() >= _dueTimestamp;

    /// <summary>The deadline as UTC time, for passing to other calls. The maximum value if there is no deadline.
    /// </summary>
    public DateTime Deadline => HasDeadline ? time.GetUtcNow().UtcDateTime + Remaining : DateTime.MaxValue;

    private TimeSpan Remaining => time.GetElapsedTime(time.GetTimestamp(), _dueTimestamp);

    public void Begin(TimeSpan? timeout)
    {
        _isMade = false;
        _hasSource = false;
        _dueTimestamp = timeout is { } given && given < LongestTimeout
            ? time.GetTimestamp() + (long)(given.TotalSeconds * time.TimestampFrequency)
            : 0;
    }

    public CancellationToken Token(CallTransport transport)
    {
        if (!_isMade)
        {
            _cancellationToken = HasDeadline
                ? MakeSource(transport.Lifetime.RequestAborted)
                : transport.Lifetime.RequestAborted;
            _isMade = true;
        }

        return _cancellationToken;
    }

    /// <summary>Enables <see cref="Cancel"/> until <see cref="End"/> is called. Must be called before the token is
    /// first read.</summary>
    public void Allow(CallTransport transport)
    {
        _cancellationToken = MakeSource(transport.Lifetime.RequestAborted);
        _isMade = true;
    }

    /// <summary>Cancels the call. Cancellation callbacks run on the thread pool.</summary>
    public void Cancel() => _ = _source!.CancelAsync();

    public void End()
    {
        if (!_hasSource)
            return;

        _abort.Dispose();
        if (!_source!.TryReset())
        {
            _source.Dispose();
            _source = null;
        }
    }

    private CancellationToken MakeSource(CancellationToken cancellationToken)
    {
        _source ??= new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        _hasSource = true;
        if (!HasDeadline)
            _source.CancelAfter(Timeout.InfiniteTimeSpan);
        else if (Remaining is { Ticks: > 0 } remaining)
            _source.CancelAfter(remaining + TimerError);
        else
            _source.Cancel();
        _abort =
            cancellationToken.UnsafeRegister(static source => ((CancellationTokenSource)source!).Cancel(), _source);
        return _source.Token;
    }
}
