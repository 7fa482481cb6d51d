using Kv.Server.Http;

namespace Kv.Node.Tests.Http;

public sealed class BulkLaneTests
{
    private static readonly TimeSpan WaitTimeout = Eventually.Deadline;

    [Fact]
    public async Task Steps_run_in_order_and_no_more_at_once_than_the_lane_is_wide()
    {
        var lane = new BulkLane(width: 1);
        List<int> order = [];

        await Task.WhenAll(Enumerable.Range(0, 10_000).Select(StepAsync)).WaitAsync(WaitTimeout);

        Assert.Equal(Enumerable.Range(0, 10_000), order);

        async Task StepAsync(int number)
        {
            await lane;
            order.Add(number);
        }
    }

    [Fact]
    public async Task Scrapes_that_arrive_while_a_page_is_rendered_share_the_next_one()
    {
        using SemaphoreSlim begun = new(0), mayFinish = new(0);
        byte pages = 0;
        var page = new MetricsPage(Render, new BulkLane(width: 4));
        Task<ReadOnlyMemory<byte>> first = page.GetAsync();
        Assert.True(await begun.WaitAsync(WaitTimeout));

        Task<ReadOnlyMemory<byte>>[] later = [.. Enumerable.Range(0, 100).Select(_ => page.GetAsync())];
        mayFinish.Release(3);

        Assert.Equal(1, (await first).Span[0]);
        Assert.All(await Task.WhenAll(later), text => Assert.Equal(2, text.Span[0]));
        Assert.Equal(3, (await page.GetAsync()).Span[0]);

        ReadOnlyMemory<byte> Render()
        {
            begun.Release();
            Assert.True(mayFinish.Wait(WaitTimeout));
            return new[] { ++pages };
        }
    }
}
