using Kv.Server.Maintenance;

namespace Kv.Node.Tests.Maintenance;

public sealed class TimerLaneTests
{
    [Fact]
    public async Task Periodic_loops_run_on_the_thread_of_their_lane()
    {
        var lane = new TimerLane();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(250), lane);
        List<int> threads = [];
        Task loop = await Task.Factory.StartNew(
            LoopAsync, CancellationToken.None, TaskCreationOptions.None, TaskScheduler.Default);

        for (int step = 0; step < 8; step++)
            lane.Tick();

        Assert.Equal(Enumerable.Repeat(Environment.CurrentManagedThreadId, 3), threads);
        timer.Dispose();
        await loop;

        async Task LoopAsync()
        {
            while (await timer.WaitForNextTickAsync())
                threads.Add(Environment.CurrentManagedThreadId);
        }
    }

    [Fact]
    public async Task A_period_below_the_step_needs_no_ticks()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(1), new TimerLane());

        Assert.True(await timer.WaitForNextTickAsync().AsTask().WaitAsync(Eventually.Deadline));
    }
}
