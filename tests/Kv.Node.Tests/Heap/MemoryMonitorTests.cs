using Kv.Grpc;
using Kv.Memory;
using Kv.Node.Tests.Logging;
using Kv.Server.Heap;
using Kv.Testing;

namespace Kv.Node.Tests.Heap;

public sealed class MemoryMonitorTests
{
    private const long Megabyte = 1_000_000;

    private readonly ManualTime _time = new();
    private readonly RecordingLogger _log = new();
    private readonly CallBudget _budget = new(new MemoryBudget(), refusal: default);
    private readonly ModelHeap _heap;
    private readonly MemoryMonitor _monitor;
    private long _keyCount;

    public MemoryMonitorTests()
    {
        _heap = new ModelHeap(_time);
        _monitor = new MemoryMonitor(_heap, _budget, () => _keyCount, _time, _log);
    }

    [Fact]
    public void Writes_are_rejected_only_while_live_data_nearly_fills_the_heap()
    {
        _heap.GarbageBytes = 900 * Megabyte;
        Pass(seconds: 1);
        Assert.True(_budget.TryGrow());

        _heap.LiveBytes = 850 * Megabyte;
        Pass(seconds: 2);
        Assert.False(_budget.TryGrow());

        _heap.LiveBytes = 500 * Megabyte;
        Pass(seconds: 5);
        Assert.True(_budget.TryGrow());
        Assert.True(_log.Has("heapLimitBytes=1000000000 heapUsedBytes=850000000"));
        Assert.True(_log.Has("rejectedRequests=1 "));
    }

    /// <summary>Release 10.4.0 had no rows outside the heap, and took writes until its heap was 70% full.</summary>
    [Theory]
    [InlineData(715, true)]
    [InlineData(750, false)]
    public void A_member_with_many_rows_outside_the_heap_is_measured_early(long liveMegabytes, bool takesWrites)
    {
        (_heap.LiveBytes, _heap.OutsideBytes) = (liveMegabytes * Megabyte, 260 * Megabyte);
        _heap.GarbageBytes = 30 * Megabyte;

        Pass(seconds: 1);

        Assert.Equal(0, _heap.GarbageBytes);
        Assert.Equal(takesWrites, _budget.TryGrow());
    }

    [Theory]
    [InlineData(100, 125)]
    [InlineData(600, 40)]
    [InlineData(850, 15)]
    public void The_budget_gets_only_what_live_data_leaves(long liveMegabytes, long allowedMegabytes)
    {
        (_heap.LiveBytes, _heap.GarbageBytes) = (liveMegabytes * Megabyte, (860 - liveMegabytes) * Megabyte);
        Pass(seconds: 1);
        Assert.Equal(allowedMegabytes, _budget.Memory.Responses.BytesMax / Megabyte);

        _heap.LiveBytes = 0;
        Pass(seconds: 1);
        Assert.Equal(125 * Megabyte, _budget.Memory.Responses.BytesMax);
    }

    [Fact]
    public void An_oversized_reservation_may_use_the_room_of_garbage_and_retries_do_not_collect_again()
    {
        (_heap.LiveBytes, _heap.GarbageBytes) = (400 * Megabyte, 300 * Megabyte);
        Assert.True(_monitor.HasRoomFor(450 * Megabyte));
        Assert.DoesNotContain(true, Enumerable.Range(0, 20).Select(_ => _monitor.HasRoomFor(550 * Megabyte)));
        Assert.Equal(1, _heap.Collections);
    }

    [Fact]
    public void A_heap_that_fills_quickly_is_noticed_soon_after_a_collection()
    {
        _heap.GarbageBytes = 850 * Megabyte;
        _monitor.Check();
        _heap.LiveBytes = 900 * Megabyte;
        Pass(seconds: 1);
        Assert.True(_budget.IsMemoryFull);
    }

    [Fact]
    public void A_full_heap_is_not_collected_all_the_time()
    {
        _heap.LiveBytes = 850 * Megabyte;
        Pass(seconds: 10);
        Assert.InRange(_heap.Collections, 5, 6);
    }

    [Theory]
    [InlineData(0, 10_000, 1)]
    [InlineData(Megabyte, 10_000, 0)]
    [InlineData(0, 10_000_000, 0)]
    public void Memory_is_returned_once_if_the_pause_is_harmless(long allocatedPerCheck, long keyCount, int trims)
    {
        (_heap.LiveBytes, _heap.GarbageBytes, _keyCount) = (100 * Megabyte, 500 * Megabyte, keyCount);
        Pass(seconds: 60, allocatedPerCheck);
        Assert.Equal(trims, _heap.Trims);
    }

    [Theory]
    [InlineData(8, 0, 1)]
    [InlineData(8, Megabyte / 10, 0)]
    [InlineData(50, 0, 0)]
    public void Only_an_idle_member_with_a_small_heap_returns_a_little(long liveMegabytes, long allocated, int trims)
    {
        (_heap.LiveBytes, _heap.GarbageBytes) = (liveMegabytes * Megabyte, 10 * Megabyte);
        Pass(seconds: 60, allocated);
        Assert.Equal(trims, _heap.Trims);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(Megabyte / 20, 2)]
    [InlineData(Megabyte, 4)]
    public void Old_garbage_is_collected_as_often_as_allocations_justify(long allocatedPerCheck, int collections)
    {
        _heap.LiveBytes = 100 * Megabyte;
        Pass(seconds: 120, allocatedPerCheck);
        Assert.Equal(collections, _heap.BackgroundCollections);
    }

    [Theory]
    [InlineData(40, 31, 0)]
    [InlineData(40, 34, 1)]
    [InlineData(400, 99, 0)]
    [InlineData(400, 101, 1)]
    public void A_heap_that_has_grown_by_a_quarter_is_collected(long liveMegabytes, long added, int collections)
    {
        _heap.LiveBytes = liveMegabytes * Megabyte;
        Pass(seconds: 1);
        _heap.LiveBytes += added * Megabyte;
        Pass(seconds: 1);
        Assert.Equal(collections, _heap.BackgroundCollections);
    }

    [Theory]
    [InlineData(400, 0)]
    [InlineData(600, 10)]
    public void Native_memory_is_returned_every_second_while_the_heap_is_large(long liveMegabytes, int trims)
    {
        _heap.LiveBytes = liveMegabytes * Megabyte;
        Pass(seconds: 10, allocatedPerCheck: Megabyte);
        Assert.Equal(trims, _heap.NativeTrims);
    }

    private void Pass(int seconds, long allocatedPerCheck = 0)
    {
        for (int check = 0; check < seconds * 10; check++)
        {
            _time.Advance(TimeSpan.FromMilliseconds(100));
            _heap.AllocatedBytes += allocatedPerCheck;
            _monitor.Check();
        }
    }
}
