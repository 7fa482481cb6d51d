using Kv.Files;
using Kv.Replication;
using Kv.Testing;

namespace Kv.Node.Tests.Threads;

/// <summary>These tests run alone, because they make the whole process ignore a backlog of the thread pool.
/// </summary>
[CollectionDefinition(nameof(FollowUpTests), DisableParallelization = true)]
[Collection(nameof(FollowUpTests))]
public sealed class FollowUpTests : IDisposable
{
    private readonly List<string> _done = [];
    private readonly long _usualBacklogMax = FollowUps.PoolBacklogMax;

    public FollowUpTests() => FollowUps.PoolBacklogMax = long.MaxValue;

    public void Dispose() => FollowUps.PoolBacklogMax = _usualBacklogMax;

    [Fact]
    public void Work_is_handed_over_while_the_thread_pool_has_a_backlog()
    {
        FollowUps.PoolBacklogMax = -1;

        using (FollowUps.Collect())
            FollowUps.Add(new Work(this, "it"));

        Assert.Equal(["handed over it"], _done);
    }

    [Fact]
    public void Work_runs_once_at_the_end_of_the_outermost_scope_and_is_handed_over_elsewhere()
    {
        var second = new Work(this, "second");
        var first = new Work(this, "first", () => FollowUps.Add(second));

        using (FollowUps.Collect())
        {
            using (FollowUps.Collect())
                FollowUps.Add(first);
            FollowUps.Add(first);
            Assert.Empty(_done);
        }

        FollowUps.Add(first);
        Assert.Equal(["ran first", "ran second", "handed over first"], _done);
    }

    [Fact]
    public void Work_that_keeps_causing_more_cannot_keep_the_thread()
    {
        Work? endless = null;
        endless = new Work(this, "it", () => FollowUps.Add(endless!));

        using (FollowUps.Collect())
            FollowUps.Add(endless);

        Assert.Equal([.. Enumerable.Repeat("ran it", 8), "handed over it"], _done);
    }

    [Fact]
    public void No_work_waits_for_slow_work_or_is_lost_after_an_exception()
    {
        Assert.Throws<IOException>(() =>
        {
            using FollowUps.Scope followUps = FollowUps.Collect();
            FollowUps.Add(new Work(this, "early"));
            FollowUps.HandOver();
            FollowUps.Add(new Work(this, "faulty", () => throw new IOException()));
            FollowUps.Add(new Work(this, "late"));
        });

        Assert.Equal(["handed over early", "ran faulty", "handed over late"], _done);
        Assert.False(FollowUps.IsRunning);
    }

    [Fact]
    public async Task A_crowd_runs_on_the_pool_and_what_it_causes_runs_once_afterwards()
    {
        var sent = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var connection = new Work(this, "connection", () => sent.SetResult(Thread.CurrentThread.IsThreadPoolThread));
        var stream = () => new Work(this, "stream", () => FollowUps.Add(connection));

        Start(() =>
        {
            using FollowUps.Scope ownWork = FollowUps.Collect();
            using FollowUps.CrowdScope crowd = FollowUps.Gather();
            using (FollowUps.Gather())
                FollowUps.Add(stream());
            for (int count = 1; count < FollowUpCrowd.ShareMax; count++)
                FollowUps.Add(stream());
        });

        Assert.True(await sent.Task.WaitAsync(Eventually.Deadline));
        Assert.Equal([.. Enumerable.Repeat("ran stream", FollowUpCrowd.ShareMax), "ran connection"], _done);
    }

    [Theory]
    [InlineData(FollowUpCrowd.ShareMax + 1)]
    [InlineData(10 * FollowUpCrowd.ShareMax)]
    public async Task Each_consumer_of_a_large_crowd_wakes_and_can_wake_another(int count)
    {
        (WakeSignal First, WakeSignal Second)[] pairs = [.. Enumerable.Range(0, count).Select(_ => (New(), New()))];
        Task[] consumers = [.. pairs.SelectMany(pair => new[] { PassOnAsync(pair), pair.Second.WaitAsync().AsTask() })];

        using (FollowUps.Gather())
            Array.ForEach(pairs, pair => pair.First.Set());

        await Task.WhenAll(consumers).WaitAsync(Eventually.Deadline);

        static WakeSignal New() => new();

        static async Task PassOnAsync((WakeSignal First, WakeSignal Second) pair)
        {
            await pair.First.WaitAsync().ConfigureAwait(false);
            Assert.Throws<InvariantViolationException>(FollowUps.RequireMayBlock);
            using (FollowUps.Gather())
                pair.Second.Set();
        }
    }

    [Fact]
    public async Task A_woken_consumer_leaves_the_borrowed_thread_if_it_has_more_to_do()
    {
        var signal = new WakeSignal();
        Task<(bool, bool)> consumer = ConsumeAsync();

        using (FollowUps.Collect())
            signal.Set();

        Assert.Equal((true, false), await consumer.WaitAsync(Eventually.Deadline));

        async Task<(bool, bool)> ConsumeAsync()
        {
            await signal.WaitAsync().ConfigureAwait(false);
            bool wasBorrowed = FollowUps.IsRunning;
            signal.Set();
            await signal.WaitAsync().ConfigureAwait(false);
            return (wasBorrowed, FollowUps.IsRunning);
        }
    }

    /// <summary>With the long timeout, a lost wake-up stops the test. With the short one, the consumer often wakes up
    /// during another thread's turn.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(600_000)]
    public void An_inbox_has_one_turn_at_a_time_and_keeps_each_threads_events_in_order(int timeoutMilliseconds)
    {
        const int Producers = 3;
        const ulong Rounds = 3000;
        using var inbox = new Inbox(requestsMax: 10);
        ulong[] last = new ulong[Producers];
        (int inTurn, int faults, int borrowed, int count) = (0, 0, 0, 0);
        inbox.StandIn = events =>
        {
            borrowed++;
            Handle(events);
        };
        Thread[] threads = [.. Enumerable.Range(0, Producers).Select(each => Start(() => Produce((ulong)each)))];
        Thread consumer = Start(() =>
        {
            while (Volatile.Read(ref count) < Producers * (int)Rounds)
                Handle(inbox.Take(TimeSpan.FromMilliseconds(timeoutMilliseconds)));
        });

        foreach (Thread thread in threads)
        {
            // On a busy machine, each round can wait for a time slice. Only a lack of progress is a failure.
            for (int before = 0; !thread.Join(Eventually.Deadline); before = Volatile.Read(ref count))
                Assert.NotEqual(before, Volatile.Read(ref count));
        }

        inbox.Post(ReplicaEvent.Nothing);
        Assert.True(consumer.Join(Eventually.Deadline));
        Assert.Equal(0, faults);
        Assert.NotEqual(0, borrowed);

        void Produce(ulong producer)
        {
            for (ulong round = 1; round <= Rounds; round++)
            {
                using (FollowUps.Collect())
                    inbox.Post(ReplicaEvent.SkipTicks((int)((round * Producers) + producer)));
                SpinWait.SpinUntil(() => Volatile.Read(ref last[producer]) == round);
            }
        }

        void Handle(ReadOnlySpan<ReplicaEvent> events)
        {
            Interlocked.Add(ref faults, Interlocked.Exchange(ref inTurn, 1));
            foreach (ReplicaEvent each in events.ToArray().Where(each => each.Number > 0))
            {
                (ulong round, ulong producer) = Math.DivRem(each.Number, Producers);
                Interlocked.Increment(ref count);
                Interlocked.Add(ref faults, Interlocked.Exchange(ref last[producer], round) + 1 == round ? 0 : 1);
            }

            Volatile.Write(ref inTurn, 0);
        }
    }

    [Fact]
    public void A_follow_up_may_neither_use_the_disk_nor_wait_for_a_lane()
    {
        using var folder = new TempDirectory();
        var disk = new RealDisk();
        using IFile file = disk.Open(folder["file"], FileAccessMode.Create);
        using var inbox = new Inbox(requestsMax: 1);
        using var lane = new ThreadLane("test", static (_, _) => { });
        Action[] blocking =
        [
            () => file.Write(0, [1]),
            () => file.Read(0, new byte[1]),
            file.Sync,
            () => disk.SyncDirectory(folder.Path),
            () => inbox.Take(TimeSpan.Zero),
            lane.Dispose,
        ];

        foreach (Action call in blocking)
        {
            Assert.Throws<InvariantViolationException>(() =>
            {
                using (FollowUps.Collect())
                    FollowUps.Add(new Work(this, "blocking", call));
            });
            call(); // the same thread may block afterwards
        }
    }

    private static Thread Start(ThreadStart work)
    {
        var thread = new Thread(work) { IsBackground = true };
        thread.Start();
        return thread;
    }

    private sealed class Work(FollowUpTests test, string name, Action? then = null) : IFollowUp
    {
        public void RunHere()
        {
            test._done.Add($"ran {name}");
            then?.Invoke();
        }

        public void HandOver() => test._done.Add($"handed over {name}");
    }
}
