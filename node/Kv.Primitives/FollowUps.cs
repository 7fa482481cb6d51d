namespace Kv;

/// <summary>Short work that never blocks, and that either its usual thread or the thread that caused it can do.
/// </summary>
public interface IFollowUp
{
    void RunHere();

    /// <summary>Wakes the usual thread.</summary>
    void HandOver();
}

/// <summary>Saves thread switches. Waking a thread costs more than most steps of a write, so a thread that is about to
/// sleep does the next steps itself. When the thread pool has a backlog, they are handed over instead: its threads are
/// awake then, and the wait makes batches larger.</summary>
public static class FollowUps
{
    // The most that a thread does for others before it returns to its own work.
    private const int StepsMax = 8;
    private const int PoolBacklogMax = 2;
    private const string PollingThreadName = ".NET Sockets";

    [ThreadStatic]
    private static Steps? _steps;

    /// <summary>Whether this thread is doing a follow-up. Work that turns out to be long must then leave it.</summary>
    public static bool IsRunning => _steps is { IsRunning: true };

    public static bool IsPoolBusy => ThreadPool.PendingWorkItemCount > PoolBacklogMax;

    /// <summary>Call it before anything that waits for a disk or for another thread. A follow-up that waited would hold
    /// up the lane whose thread it has borrowed, and the thread that polls the sockets would hold up all connections.
    /// </summary>
    public static void RequireMayBlock()
    {
        Invariant.Require(!IsRunning, "a follow-up must not block");
        Invariant.Require(Thread.CurrentThread.Name != PollingThreadName, "the polling thread must not block");
    }

    /// <summary>Collects follow-ups until the scope ends, and then runs them. The thread must not wait for one of them
    /// within the scope, and must hold no lock at its end.</summary>
    public static Scope Collect()
    {
        Steps steps = _steps ??= new Steps();
        if (steps.IsOpen || IsPoolBusy)
            return default;
        steps.IsOpen = true;
        return new Scope(isOwner: true);
    }

    public static void Add(IFollowUp work)
    {
        if (_steps is { IsOpen: true } steps && steps.TryAdd(work))
            return;
        work.HandOver();
    }

    /// <summary>Hands over what has been collected. Call it before work that may be slow.</summary>
    public static void HandOver()
    {
        while (_steps is { IsRunning: false } steps && steps.TryTake() is { } work)
            work.HandOver();
    }

    private static void Run(Steps steps)
    {
        steps.IsRunning = true;
        try
        {
            while (steps.TryTake() is { } work)
            {
                if (IsPoolBusy)
                    work.HandOver();
                else
                    work.RunHere();
            }
        }
        finally
        {
            steps.IsRunning = false;
            steps.IsOpen = false;
            HandOver(); // if one has thrown
            steps.Rewind();
        }
    }

    /// <summary>The end of the outermost scope runs the follow-ups.</summary>
    public readonly ref struct Scope(bool isOwner)
    {
        public void Dispose()
        {
            if (isOwner)
                Run(_steps!);
        }
    }

    private sealed class Steps
    {
        private readonly IFollowUp?[] _work = new IFollowUp?[StepsMax];
        private int _next;
        private int _count; // includes those that have run

        public bool IsOpen { get; set; }

        public bool IsRunning { get; set; }

        public bool TryAdd(IFollowUp work)
        {
            for (int at = _next; at < _count; at++)
            {
                if (ReferenceEquals(_work[at], work))
                    return true;
            }

            if (_count == StepsMax)
                return false;
            _work[_count++] = work;
            return true;
        }

        public IFollowUp? TryTake()
        {
            if (_next == _count)
                return null;
            IFollowUp? work = _work[_next];
            _work[_next++] = null;
            return work;
        }

        public void Rewind() => (_next, _count) = (0, 0);
    }
}
