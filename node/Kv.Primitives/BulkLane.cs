using System.Runtime.CompilerServices;

namespace Kv;

/// <summary>A queue for steps that take milliseconds of CPU time each. The thread pool also runs heartbeats and
/// keep-alives, in order of arrival. To avoid delaying them, at most <c>width</c> steps are in the pool at once, and
/// the rest wait here. <c>await lane</c> continues in the lane until the next asynchronous wait. Each waiting step
/// belongs to a request or a connection, which bounds the queue.</summary>
public sealed class BulkLane(int width) : ICriticalNotifyCompletion, IThreadPoolWorkItem
{
    private readonly Lock _lock = new();
    private readonly Queue<Action> _waiting = new();
    private int _runners;

    public static BulkLane Shared { get; } = new(Environment.ProcessorCount);

    public bool IsCompleted { get; }

    public BulkLane GetAwaiter() => this;

    public void GetResult() => Invariant.Require(Volatile.Read(ref _runners) > 0);

    public void OnCompleted(Action continuation) => UnsafeOnCompleted(continuation);

    public void UnsafeOnCompleted(Action continuation)
    {
        lock (_lock)
        {
            _waiting.Enqueue(continuation);
            if (_runners == width)
                return;
            _runners++;
        }

        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    void IThreadPoolWorkItem.Execute()
    {
        Action? step;
        lock (_lock)
        {
            if (!_waiting.TryDequeue(out step))
            {
                _runners--;
                return;
            }
        }

        step();
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }
}
