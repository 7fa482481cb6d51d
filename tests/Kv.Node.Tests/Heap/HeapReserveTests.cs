using Kv.Server.Heap;
using Kv.Testing;

namespace Kv.Node.Tests.Heap;

public sealed class HeapReserveTests
{
    private const long Megabyte = 1_000_000;

    private readonly ModelHeap _heap = new(new ManualTime());
    private readonly HeapReserve _reserve;

    public HeapReserveTests() => _reserve = new HeapReserve(_heap);

    [Fact]
    public void The_heap_is_checked_more_often_near_its_limit_and_trimmed_beyond_it()
    {
        Assert.InRange(_reserve.Check().TotalMilliseconds, 100, 1000);

        _heap.GarbageBytes = 990 * Megabyte;
        Assert.InRange(_reserve.Check().TotalMilliseconds, 1, 10);
        Assert.Equal(0, _heap.Trims);

        _heap.GarbageBytes = 1010 * Megabyte;
        _reserve.Check();
        Assert.Equal(1, _heap.Trims);
    }

    [Theory]
    [InlineData(150, 0)]
    [InlineData(250, 1)]
    public void Rows_outside_the_heap_count_against_the_reserve(long outsideMegabytes, int trims)
    {
        (_heap.GarbageBytes, _heap.OutsideBytes) = (950 * Megabyte, outsideMegabytes * Megabyte);
        _reserve.Check();
        Assert.Equal(trims, _heap.Trims);
    }

    [Fact]
    public void A_heap_that_is_too_full_to_be_measured_is_trimmed()
    {
        _heap.IsExhausted = true;
        _reserve.Check();
        Assert.Equal(1, _heap.Trims);
    }

    [Fact]
    public void Live_data_beyond_the_limit_is_trimmed_again_only_after_it_has_grown_or_shrunk()
    {
        _heap.LiveBytes = 1010 * Megabyte;
        _reserve.Check();
        _heap.GarbageBytes = 50 * Megabyte;
        _reserve.Check();
        Assert.Equal(1, _heap.Trims);

        _heap.GarbageBytes = 70 * Megabyte;
        _reserve.Check();
        Assert.Equal(2, _heap.Trims);

        _heap.LiveBytes = 100 * Megabyte;
        _reserve.Check();
        _heap.GarbageBytes = 910 * Megabyte;
        _reserve.Check();
        Assert.Equal(3, _heap.Trims);
    }
}
