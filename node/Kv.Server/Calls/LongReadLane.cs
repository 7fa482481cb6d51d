using Kv.Grpc;
using Kv.Store;
using Kv.Store.Leases;

namespace Kv.Server.Calls;

/// <summary>Runs long reads on dedicated threads. The thread pool does not preempt work items, so a few long reads
/// there would delay heartbeats, keep-alives and watch events. The threads start with the first read. Each queued read
/// belongs to an admitted call, so the limits on calls bound the queue. Connections take turns, so that one with
/// thousands of reads does not hold up the others.</summary>
internal sealed class LongReadLane : TaskScheduler
{
    // At least two threads, so that one very long read does not block all others.
    private readonly int _threads = Math.Max(2, Environment.ProcessorCount);
    private readonly object _lock = new();
    private readonly Dictionary<object, Queue<Task>> _waiting = [];
    private readonly Queue<object> _turns = new();
    private int _isStarted;

    public static LongReadLane Shared { get; } = new();

    /// <summary>Returns the keys of a lease, or none if it is missing. A long list is made in the lane, and is not
    /// sorted, because that would take most of the call's time. etcd sorts no such list.</summary>
    public static async ValueTask<byte[][]> ListKeysAsync(
        LeaseStore leases, long id, object owner, CancellationToken cancellationToken)
    {
        bool isLong = leases.CountKeys(id) > RequestCost.QuickKeysMax;
        return isLong ? await Shared.RunAsync(List, owner, cancellationToken) : List();

        byte[][] List() => leases.TryGetKeys(id, out byte[][]? keys, sorts: !isLong) ? keys : [];
    }

    /// <summary>Skips the read if it is cancelled while it waits. Continuations run on the thread pool.</summary>
    /// <param name="owner">Stands for the connection.</param>
    public Task<T> RunAsync<T>(Func<T> read, object owner, CancellationToken cancellationToken) =>
        Task.Factory.StartNew(
            _ => read(), owner, cancellationToken,
            TaskCreationOptions.HideScheduler | TaskCreationOptions.RunContinuationsAsynchronously, this);

    public Task<T> RunAsync<T>(Func<T> read, GrpcCall call) => RunAsync(read, call.Account, call.CancellationToken);

    protected override void QueueTask(Task task)
    {
        if (Interlocked.Exchange(ref _isStarted, 1) == 0)
        {
            for (int index = 0; index < _threads; index++)
                new Thread(Run) { IsBackground = true, Name = $"long-reads-{index}" }.UnsafeStart();
        }

        lock (_lock)
        {
            if (!_waiting.TryGetValue(task.AsyncState!, out Queue<Task>? own))
            {
                _waiting.Add(task.AsyncState!, own = new Queue<Task>());
                _turns.Enqueue(task.AsyncState!);
            }

            own.Enqueue(task);
            Monitor.Pulse(_lock);
        }
    }

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    protected override IEnumerable<Task>? GetScheduledTasks() => null;

    private void Run()
    {
        while (true)
            TryExecuteTask(Take());
    }

    private Task Take()
    {
        lock (_lock)
        {
            while (_turns.Count == 0)
                Monitor.Wait(_lock);
            object owner = _turns.Dequeue();
            Queue<Task> own = _waiting[owner];
            if (own.Count > 1)
                _turns.Enqueue(owner);
            else
                _waiting.Remove(owner);
            return own.Dequeue();
        }
    }
}
