using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Kv.Store;
using Kv.Store.Leases;

namespace Kv.Server.Calls;

/// <summary>Runs long reads on dedicated threads. The thread pool does not preempt work items, so a few long reads
/// there would delay heartbeats, keep-alives and watch events. The threads start with the first read. Each queued read
/// belongs to an admitted call, so the limits on calls bound the queue.</summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable",
    Justification = "The lane lives as long as the process, and its threads do not keep that alive.")]
internal sealed class LongReadLane : TaskScheduler
{
    // At least two threads, so that one very long read does not block all others.
    private readonly int _threads = Math.Max(2, Environment.ProcessorCount);
    private readonly BlockingCollection<Task> _waiting = [];
    private int _isStarted;

    public static LongReadLane Shared { get; } = new();

    /// <summary>Returns the sorted keys of a lease, or none if it is missing. A long list is sorted in the lane.
    /// </summary>
    public static async ValueTask<byte[][]> ListKeysAsync(
        LeaseStore leases, long id, CancellationToken cancellationToken)
    {
        bool isLong = leases.CountKeys(id) > RequestCost.QuickKeysMax;
        return isLong ? await Shared.RunAsync(List, cancellationToken) : List();

        byte[][] List() => leases.TryGetKeys(id, out byte[][]? keys) ? keys : [];
    }

    /// <summary>Skips the read if it is cancelled while it waits. Continuations run on the thread pool.</summary>
    public Task<T> RunAsync<T>(Func<T> read, CancellationToken cancellationToken) => Task.Factory.StartNew(
        read, cancellationToken, TaskCreationOptions.HideScheduler | TaskCreationOptions.RunContinuationsAsynchronously,
        this);

    protected override void QueueTask(Task task)
    {
        if (Interlocked.Exchange(ref _isStarted, 1) == 0)
        {
            for (int index = 0; index < _threads; index++)
                new Thread(Run) { IsBackground = true, Name = $"long-reads-{index}" }.UnsafeStart();
        }

        _waiting.Add(task);
    }

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    protected override IEnumerable<Task> GetScheduledTasks() => [.. _waiting];

    private void Run()
    {
        while (true)
            TryExecuteTask(_waiting.Take());
    }
}
