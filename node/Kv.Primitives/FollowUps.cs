namespace Kv;

/// <summary>Short, non-blocking work that can run either on its usual thread or on the thread that caused it; see
/// <see cref="FollowUps"/>.</summary>
public interface IFollowUp
{
    void RunHere();

    /// <summary>Wakes the thread that usually does this work, instead of running it here.</summary>
    void HandOver();
}

/// <summary>Runs short work on the thread that caused it, because waking another thread costs more than most steps of a
/// write.</summary>
/// <remarks>A thread opens a scope with <see cref="Collect"/> around its own work. Code that would wake another thread
/// calls <see cref="Add"/> instead, which puts the work in a thread-local queue. When the outermost scope ends, the
/// thread runs the queue in order, including any work that the follow-ups add. For example, after an fsync the log lane
/// runs the replica's turn and sends the acknowledgement to the leader.
/// <para>The work is handed over to its usual thread if no scope is open, if the scope has already accepted eight
/// follow-ups, or if an earlier follow-up has thrown, so no wake-up is lost. It is also handed over while the thread
/// pool has a backlog: the pool's threads are awake then, and the delay makes batches larger. A follow-up must never
/// block, because it delays the thread's own work. <see cref="RequireMayBlock"/> checks that at disk calls and at waits
/// for a lane, but cannot detect a lock or a page fault.</para></remarks>
public static class FollowUps
{
    // The most that a thread does for others before it returns to its own work.
    private const int StepsMax = 8;
    private const string PollingThreadName = ".NET Sockets";

    [ThreadStatic]
    private static Steps? _steps;

    /// <summary>Whether this thread is running a follow-up. If so, long work must be moved to another thread.</summary>
    public static bool IsRunning => _steps is { IsRunning: true };

    /// <summary>Whether this thread is doing its own work, and would accept another follow-up.</summary>
    public static bool IsCollecting => _steps is { IsOpen: true, IsRunning: false, IsFull: false };

    public static bool IsPoolBusy => ThreadPool.PendingWorkItemCount > PoolBacklogMax;

    /// <summary>Only tests change this limit, because their framework fills the thread pool at random moments.
    /// </summary>
    internal static long PoolBacklogMax { get; set; } = 2;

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

    /// <summary>Gathers any number of follow-ups until the scope ends, and then hands them to the thread pool as one
    /// <see cref="FollowUpCrowd"/>.</summary>
    public static CrowdScope Gather()
    {
        Steps steps = _steps ??= new Steps();
        if (steps.IsGathering)
            return default;
        steps.IsGathering = true;
        return new CrowdScope(isOwner: true);
    }

    public static void Add(IFollowUp work)
    {
        Steps? steps = _steps;
        if (steps is { IsGathering: true })
            steps.Gathered.Add(work);
        else if (steps is not { IsOpen: true } || !steps.TryAdd(work))
            work.HandOver();
    }

    /// <summary>Hands over what has been collected. Call it before work that may be slow.</summary>
    public static void HandOver()
    {
        while (_steps is { IsRunning: false } steps && steps.TryTake() is { } work)
            work.HandOver();
    }

    /// <summary>Runs all of the work on a thread of the pool, and only then the follow-ups that it has added, each
    /// once. An exception ends the process, as it does in any work of the pool.</summary>
    internal static void RunTogether(ReadOnlySpan<IFollowUp> work)
    {
        Steps steps = _steps ??= new Steps();
        steps.IsOpen = steps.IsRunning = steps.IsGathering = true;
        foreach (IFollowUp each in work)
            each.RunHere();
        steps.IsGathering = false;

        foreach (IFollowUp caused in steps.Gathered)
            Add(caused);
        steps.Gathered.Clear();
        Run(steps);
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

    /// <summary>The end of the outermost scope hands the gathered follow-ups over.</summary>
    public readonly ref struct CrowdScope(bool isOwner)
    {
        public void Dispose()
        {
            if (!isOwner)
                return;
            Steps steps = _steps!;
            steps.IsGathering = false;
            if (steps.Gathered.Count > 0)
                new FollowUpCrowd([.. steps.Gathered]).HandOver();
            steps.Gathered.Clear();
        }
    }

    private sealed class Steps
    {
        private readonly IFollowUp?[] _work = new IFollowUp?[StepsMax];
        private int _next;
        private int _count; // includes those that have run

        public bool IsOpen { get; set; }

        public bool IsRunning { get; set; }

        public bool IsGathering { get; set; }

        public HashSet<IFollowUp> Gathered => field ??= [with(ReferenceEqualityComparer.Instance)];

        public bool IsFull => _count == StepsMax;

        public bool TryAdd(IFollowUp work)
        {
            for (int at = _next; at < _count; at++)
            {
                if (ReferenceEquals(_work[at], work))
                    return true;
            }

            if (IsFull)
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
