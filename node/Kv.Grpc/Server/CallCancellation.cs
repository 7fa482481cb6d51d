namespace Kv.Grpc;

/// <summary>Cancels a call when the client or server cancels it, the connection closes or the deadline expires. Most
/// calls never use the token, so the token and its timer are created lazily.</summary>
internal sealed class CallCancellation(TimeProvider time)
{
    // A timeout beyond the range of a timer is treated as no deadline.
    private static readonly TimeSpan LongestTimeout = TimeSpan.FromDays(40);

    private CancellationTokenSource? _source;
    private CancellationTokenRegistration _abort;
    private CancellationToken _aborted;
    private CancellationToken _cancellationToken;
    private bool _isMade;
    private bool _hasSource;
    private long _dueTimestamp;

    public bool HasDeadline => _dueTimestamp != 0;

    /// <summary>Whether the deadline has passed or its timer has fired. The timer may fire slightly early.</summary>
    public bool IsDeadlineOver => HasDeadline
        && (time.GetTimestamp() >= _dueTimestamp
            || (_isMade && _cancellationToken.IsCancellationRequested && !_aborted.IsCancellationRequested));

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
        TimeSpan remaining = HasDeadline ? Remaining : Timeout.InfiniteTimeSpan;
        if (remaining > TimeSpan.Zero || !HasDeadline)
            _source.CancelAfter(remaining);
        else
            _source.Cancel();
        _aborted = cancellationToken;
        _abort =
            cancellationToken.UnsafeRegister(static source => ((CancellationTokenSource)source!).Cancel(), _source);
        return _source.Token;
    }
}
