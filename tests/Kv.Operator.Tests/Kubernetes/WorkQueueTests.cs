using Kv.Kubernetes.Metrics;
using Kv.Kubernetes.Queues;
using Kv.Testing;

namespace Kv.Operator.Tests.Kubernetes;

[Quick]
public sealed class WorkQueueTests : IDisposable
{
    private readonly ManualTime _time = new();
    private readonly RuntimeMetrics _metrics = new();
    private readonly WorkQueue<string> _queue;

    public WorkQueueTests() => _queue = new WorkQueue<string>("q", new WorkQueueOptions(), _metrics, _time);

    public void Dispose()
    {
        _queue.Dispose();
        _metrics.Dispose();
    }

    [Fact]
    public async Task Queued_keys_are_deduplicated()
    {
        _queue.Add("a");
        _queue.Add("b");
        _queue.Add("a");

        Assert.Equal(["a", "b"], [await TakeAsync(), await TakeAsync()]);
        Assert.Equal(0, _queue.Depth);
    }

    [Fact]
    public async Task Urgent_keys_go_first_and_a_change_makes_a_routine_key_urgent()
    {
        _queue.AddRoutine("resting");
        _queue.AddRoutine("changed");
        _queue.AddAfter("polled", TimeSpan.FromSeconds(10));
        _queue.AddAfter("waiting", TimeSpan.FromSeconds(1));
        _time.Advance(TimeSpan.FromSeconds(11));
        _queue.Add("changed");
        _queue.AddRoutine("changed");

        string[] taken = [await TakeAsync(), await TakeAsync(), await TakeAsync(), await TakeAsync()];

        Assert.Equal(["waiting", "changed", "resting", "polled"], taken);
        Assert.Equal([false, false, true, true], taken.Select(_queue.IsRoutine));
    }

    [Fact]
    public async Task A_key_with_a_problem_is_urgent_after_any_delay()
    {
        _queue.AddRoutine("resting");
        _queue.AddAfter("blocked", TimeSpan.FromSeconds(10), isUrgent: true);
        _time.Advance(TimeSpan.FromSeconds(11));

        Assert.Equal("blocked", await TakeAsync());
    }

    [Fact]
    public async Task Slow_routine_keys_leave_workers_for_urgent_ones()
    {
        using var queue = new WorkQueue<string>("few", new WorkQueueOptions { RoutineMax = 1 }, _metrics, _time);
        queue.AddRoutine("slow");
        queue.AddRoutine("next");
        Assert.Equal("slow", await queue.TakeAsync(default));

        Task<string> second = queue.TakeAsync(default);
        queue.Add("broken");
        Assert.Equal("broken", await second);

        Task<string> third = queue.TakeAsync(default);
        queue.Done("slow");
        Assert.Equal("next", await third.WaitAsync(TimeSpan.FromMinutes(2)));
    }

    [Fact]
    public async Task Few_routine_keys_are_busy_at_once_but_slow_ones_do_not_hold_up_the_rest()
    {
        using var queue = new WorkQueue<string>("few", new WorkQueueOptions { BusyRoutineMax = 2 }, _metrics, _time);
        Array.ForEach(["a", "b", "c", "d"], queue.AddRoutine);
        Assert.Equal(["a", "b"], [await queue.TakeAsync(default), await queue.TakeAsync(default)]);

        Task<string>[] next = [queue.TakeAsync(default), queue.TakeAsync(default)];
        Assert.DoesNotContain(next, each => each.IsCompleted);
        _time.Advance(TimeSpan.FromSeconds(5));

        Assert.Equal(["c", "d"], (await Task.WhenAll(next).WaitAsync(TimeSpan.FromMinutes(2))).Order());
    }

    [Fact]
    public async Task A_key_can_be_put_before_the_urgent_ones()
    {
        _queue.Add("hung");
        _queue.AddRoutine("lost a pod");
        _queue.AddFirst("lost a pod");

        Assert.Equal(["lost a pod", "hung"], [await TakeAsync(), await TakeAsync()]);
    }

    [Fact]
    public async Task A_key_that_is_put_first_during_its_work_gets_that_place_afterwards()
    {
        _queue.Add("lost a pod");
        await TakeAsync();
        _queue.Add("hung");

        _queue.AddFirst("lost a pod");
        _queue.Done("lost a pod");

        Assert.Equal(["lost a pod", "hung"], [await TakeAsync(), await TakeAsync()]);
    }

    [Fact]
    public async Task Urgent_keys_cannot_starve_routine_ones()
    {
        _queue.AddRoutine("first");
        _queue.AddRoutine("second");
        _time.Advance(TimeSpan.FromMinutes(2));
        _queue.Add("broken");

        Assert.Equal(["first", "broken", "second"], [await TakeAsync(), await TakeAsync(), await TakeAsync()]);
    }

    [Fact]
    public async Task A_key_added_during_processing_is_requeued_after_Done()
    {
        _queue.Add("a");
        string key = await TakeAsync();
        _queue.Add("a");
        _queue.Add("a");

        Assert.Equal(0, _queue.Depth);
        _queue.Done(key);
        Assert.Equal("a", await TakeAsync());
        _queue.Done("a");
        Assert.Equal(0, _queue.Depth);
    }

    [Fact]
    public async Task The_earliest_of_several_delays_wins()
    {
        _queue.AddAfter("a", TimeSpan.FromSeconds(30));
        _queue.AddAfter("a", TimeSpan.FromSeconds(10));
        _queue.AddAfter("a", TimeSpan.FromMinutes(10));

        _time.Advance(TimeSpan.FromSeconds(9));
        Assert.Equal(0, _queue.Depth);
        _time.Advance(TimeSpan.FromSeconds(1.1));
        Assert.Equal("a", await TakeAsync());
        _queue.Done("a");
        _time.Advance(TimeSpan.FromHours(1));
        Assert.Equal(0, _queue.Depth);
    }

    [Fact]
    public async Task Processing_a_key_does_not_cancel_its_delayed_add()
    {
        _queue.AddAfter("a", TimeSpan.FromSeconds(10));
        _queue.Add("a");
        _queue.Done(await TakeAsync());

        _time.Advance(TimeSpan.FromSeconds(10.1));

        Assert.Equal("a", await TakeAsync());
    }

    [Fact]
    public void Backoff_doubles_up_to_a_limit_and_never_stops_retrying()
    {
        var pauses = Enumerable.Range(0, 100).Select(_ => _queue.AddRateLimited("a")).ToList();

        Assert.Equal([5.0, 10, 20, 40], pauses.Take(4).Select(each => each.TotalMilliseconds));
        Assert.All(pauses.Skip(14), each => Assert.Equal(TimeSpan.FromMinutes(1), each));
        Assert.Equal(TimeSpan.FromMilliseconds(5), _queue.AddRateLimited("another"));
        _queue.Forget("a");
        Assert.Equal(TimeSpan.FromMilliseconds(5), _queue.AddRateLimited("a"));
    }

    [Fact]
    public async Task Delays_of_months_are_supported()
    {
        _queue.AddAfter("a", TimeSpan.FromDays(100));

        _time.Advance(TimeSpan.FromDays(99));
        Assert.Equal(0, _queue.Depth);
        _time.Advance(TimeSpan.FromDays(1.1));
        Assert.Equal("a", await TakeAsync());
    }

    [Fact]
    public void Done_throws_for_a_key_that_is_not_being_processed() =>
        Assert.Throws<InvalidOperationException>(() => _queue.Done("a"));

    [Fact]
    public async Task Metrics_report_queue_and_work_durations()
    {
        _queue.Add("a");
        _queue.Add("b");
        _time.Advance(TimeSpan.FromSeconds(5));
        _queue.Done(await TakeAsync());
        string b = await TakeAsync();
        _time.Advance(TimeSpan.FromSeconds(30));
        _queue.Add("c");

        string text = _metrics.Exporter.Write();

        foreach (string line in (string[])
        [
            "workqueue_depth{LABELS} 1", "workqueue_adds_total{LABELS} 3", "workqueue_retries_total{LABELS} 0",
            "workqueue_queue_duration_seconds_sum{LABELS} 10", "workqueue_work_duration_seconds_count{LABELS} 1",
            "workqueue_longest_running_processor_seconds{LABELS} 30", "workqueue_unfinished_work_seconds{LABELS} 30",
        ])
        {
            string expected = line.Replace("LABELS", "controller=\"q\",name=\"q\"", StringComparison.Ordinal);
            Assert.Contains(expected + "\n", text, StringComparison.Ordinal);
        }

        _queue.Done(b);
    }

    /// <summary>Checks the queue's guarantees against a model: no key is held by two workers, every key added since it
    /// was last taken is eventually delivered, and only added keys are delivered.</summary>
    [Theory]
    [Seeds(100)]
    public async Task Random_operations_preserve_the_queue_invariants(int seed)
    {
        var random = new Random(seed);
        var owed = new HashSet<string>();
        var working = new List<string>();
        for (int step = 0; step < 300; step++)
        {
            string key = $"k{random.Next(5)}";
            switch (random.Next(4))
            {
                case 0:
                    _queue.Add(key);
                    owed.Add(key);
                    break;
                case 1 when _queue.Depth > 0:
                    string taken = await TakeAsync();
                    Assert.DoesNotContain(taken, working);
                    Assert.True(owed.Remove(taken), $"{taken} was not owed");
                    working.Add(taken);
                    break;
                case 2 when working.Count > 0:
                    int index = random.Next(working.Count);
                    _queue.Done(working[index]);
                    working.RemoveAt(index);
                    break;
                default:
                    Assert.Equal(owed.Except(working).Count(), _queue.Depth);
                    break;
            }
        }
    }

    private async Task<string> TakeAsync() => await _queue.TakeAsync(default).WaitAsync(TimeSpan.FromMinutes(2));
}
