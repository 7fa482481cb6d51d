using Grpc.Core;

namespace Kv.Grpc.Client;

/// <summary>Tracks the deadline, cancellation and final status of a client call.</summary>
internal sealed class CallLifetime : IDisposable
{
    private readonly CancellationTokenSource _source = new();
    private readonly CancellationToken _cancelled;
    private readonly CancellationTokenRegistration _link;
    private readonly CancellationTokenRegistration _channelLink;
    private readonly DateTime? _deadline;
    private readonly bool _throwsCancelled;
    private CallOutcome? _outcome;

    // Tells explicit cancellation from an expired deadline. The clock cannot, because the timer may fire slightly
    // early.
    private volatile bool _isGivenUp;

    public CallLifetime(CallOptions options, bool throwsCancelled, CancellationToken channelClosed)
    {
        _cancelled = options.CancellationToken;
        _deadline = options.Deadline is { } deadline && deadline != DateTime.MaxValue
            ? deadline.ToUniversalTime()
            : null;
        _throwsCancelled = throwsCancelled;
        WaitsForReady = options.IsWaitForReady;
        _channelLink = channelClosed.UnsafeRegister(static lifetime => ((CallLifetime)lifetime!).CancelCall(), this);
        _link = _cancelled.UnsafeRegister(static lifetime => ((CallLifetime)lifetime!).CancelCall(), this);
        if (Remaining is not { } remaining)
            return;
        if (remaining <= TimeSpan.Zero)
            _source.Cancel();
        else if (remaining.TotalMilliseconds < int.MaxValue)
            _source.CancelAfter(remaining);
    }

    /// <summary>Fires when the caller cancels the call or its deadline expires.</summary>
    public CancellationToken CallCancelled => _source.Token;

    public bool WaitsForReady { get; }

    public TimeSpan? Remaining => _deadline - TimeProvider.System.GetUtcNow().UtcDateTime;

    public CallOutcome? Outcome => Volatile.Read(ref _outcome);

    public void CancelCall()
    {
        _isGivenUp = true;
        _source.Cancel();
    }

    /// <summary>Records the call's final status. Returns false if the call has already ended.</summary>
    public bool TryEnd(Status status, Metadata trailers) =>
        Interlocked.CompareExchange(ref _outcome, new CallOutcome(status, trailers), null) is null;

    /// <summary>Maps an exception to a status, taking cancellation and the deadline into account.</summary>
    public Status Judge(Exception fault)
    {
        if (fault is RpcException { Status: var status })
            return status;
        if (_source.IsCancellationRequested && !_isGivenUp)
            return new Status(StatusCode.DeadlineExceeded, "context deadline exceeded", fault);

        // SocketsHttpHandler reports its ConnectTimeout as a cancellation.
        if (!_isGivenUp && fault is OperationCanceledException { InnerException: TimeoutException })
            return new Status(StatusCode.Unavailable, "timed out while connecting", fault);
        if (fault is OperationCanceledException || _isGivenUp)
            return new Status(StatusCode.Cancelled, "Call canceled by the client.", fault);
        return HttpFault.ToStatus(fault);
    }

    public Exception ToException()
    {
        CallOutcome outcome = Outcome!;
        var thrown = new RpcException(outcome.Status, outcome.Trailers);
        bool isCancelled = outcome.Status.StatusCode is StatusCode.Cancelled or StatusCode.DeadlineExceeded;
        return _throwsCancelled && isCancelled && _source.IsCancellationRequested
            ? new OperationCanceledException(outcome.Status.Detail, thrown, _cancelled)
            : thrown;
    }

    /// <summary>Releases the timer and the token registrations, and cancels the call's pending operations.</summary>
    public void Dispose()
    {
        _link.Unregister();
        _channelLink.Unregister();
        _source.Cancel(); // also stops the timer, so the source needs no disposal
    }
}
