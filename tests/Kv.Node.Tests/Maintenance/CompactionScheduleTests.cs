using Kv.Node.Tests.Store;
using Kv.Server.Maintenance;
using Kv.Server.Usage;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Node.Tests.Maintenance;

public sealed class CompactionScheduleTests
{
    [Theory]
    [InlineData(10, int.MaxValue, "10 20 30")]
    [InlineData(900, int.MaxValue, "900 1800 2700")]
    [InlineData(3900, int.MaxValue, "3960 7560 11160")]
    [InlineData(86400, int.MaxValue, "86400 90000 93600")]
    [InlineData(900, 0, "900 990 1080")]
    [InlineData(900, 1200, "900 1200 1260")]
    public void Expired_history_goes_once_a_period_or_when_room_is_short(int retention, int shortFrom, string expected)
    {
        // The store gets one revision a second.
        var history = new RevisionHistory(TimeSpan.FromSeconds(retention), revision: 1);
        List<long> seconds = [];
        for (long tick = 1, compacted = 0; tick < 20_000 && seconds.Count < 3; tick++)
        {
            long now = (long)(history.TickInterval * tick).TotalSeconds;
            long revision = history.Tick(1 + now, isRoomShort: now >= shortFrom);
            if (revision <= compacted)
                continue;
            Assert.InRange(1 + now - revision, retention, retention * 1.1);
            compacted = revision;
            history.OnCompacted();
            seconds.Add(now);
        }

        Assert.Equal(expected, string.Join(' ', seconds));
    }

    [Fact]
    public void A_compaction_stays_due_until_it_succeeds()
    {
        var history = new RevisionHistory(TimeSpan.FromSeconds(10), revision: 1);

        long[] due = [.. Enumerable.Range(2, 12).Select(revision => history.Tick(revision, isRoomShort: false))];

        Assert.Equal([0, 1, 2, 3], due[^4..]);
    }

    [Theory]
    [InlineData(50, 100, 500, false)]
    [InlineData(51, 100, 0, true)]
    [InlineData(0, 100, 501, true)]
    [InlineData(500, -1, 0, false)]
    [InlineData(501, -1, 0, true)]
    public void Room_is_short_above_half_of_the_quota_or_the_memory(long data, long quota, long heap, bool isShort) =>
        Assert.Equal(isShort, AutoCompactor.IsRoomShort(data, quota, heap, memoryBytes: 1000));

    [Theory]
    [InlineData(5, false)]
    [InlineData(6, true)]
    public void Room_is_also_short_when_a_prefix_has_half_of_the_history_that_it_may_have(int puts, bool isShort)
    {
        using var store = new StoreHarness();
        var quotas = new PrefixQuotas(store.Store.Usage, TimeProvider.System, NullLogger.Instance);
        quotas.Replace([new PrefixQuota("a", Bytes: 5000, HistoryBytes: 10_000, OnlyWarns: false)]);

        for (int put = 0; put < puts; put++)
            store.Put("a", new string('v', 1000));

        Assert.Equal(isShort, quotas.IsAnyHistoryHalfFull);
    }
}
