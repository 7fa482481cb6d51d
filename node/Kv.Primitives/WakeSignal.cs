using System.Threading.Tasks.Sources;

namespace Kv;

/// <summary>Wakes one asynchronous consumer, without allocating. If the signal is set before the consumer waits, the
/// next wait ends at once. The consumer continues on the thread pool or as a <see cref="FollowUps">follow-up</see>, but
/// never within <see cref="Set"/>.</summary>
public sealed class WakeSignal : IValueTaskSource, IFollowUp, IThreadPoolWorkItem
{
    private const int Idle = 0;
    private const int Signalled = 1;
    private const int Awaited = 2;

    private ManualResetValueTaskSourceCore<bool> _wake;
    private int _state;
    private bool _leavesThread;

    /// <summary>Thread-safe.</summary>
    public void Set()
    {
        if (Interlocked.Exchange(ref _state, Signalled) == Awaited)
            FollowUps.Add(this);
    }

    /// <summary>Waits for the signal. If it is already set and the consumer is running as a follow-up, the consumer
    /// continues on the thread pool, so that a steady flow of signals cannot occupy the borrowed thread.</summary>
    public ValueTask WaitAsync()
    {
        _wake.Reset();
        var waiting = new ValueTask(this, _wake.Version);
        if (Interlocked.CompareExchange(ref _state, Awaited, Idle) == Idle)
            return waiting;
        _leavesThread = FollowUps.IsRunning;
        if (_leavesThread)
            return waiting;
        Interlocked.Exchange(ref _state, Idle);
        return ValueTask.CompletedTask;
    }

    void IFollowUp.RunHere() => Wake();

    void IFollowUp.HandOver() => WakeOnPool();

    void IThreadPoolWorkItem.Execute() => Wake();

    void IValueTaskSource.GetResult(short token) => _wake.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _wake.GetStatus(token);

    void IValueTaskSource.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
    {
        (bool leaves, _leavesThread) = (_leavesThread, false);
        _wake.OnCompleted(continuation, state, token, flags);
        if (leaves)
            WakeOnPool();
    }

    private void WakeOnPool() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);

    // The consumer has not looked for work yet, so the signals that came in the meantime need no second wake-up.
    private void Wake()
    {
        Interlocked.Exchange(ref _state, Idle);
        _wake.SetResult(true);
    }
}
