using Kv.Memory;
using Kv.Testing;

namespace Kv.Node.Tests.Budget;

public sealed class MemoryBudgetTests
{
    // The part for responses is an eighth of this.
    private const long HeapBytes = 8 * PartBytes;
    private const long PartBytes = 8_000_000;
    private const long Piece = 100_000;

    private readonly ManualTime _time = new();
    private readonly MemoryBudget _budget;

    public MemoryBudgetTests() => _budget = new MemoryBudget(HeapBytes, _time);

    [Fact]
    public void Connections_that_take_all_they_can_leave_room_for_a_newcomer()
    {
        long[] taken = [.. Enumerable.Range(0, 10).Select(_ => Fill(Connect()))];

        Assert.Equal(PartBytes / 2, taken[0]);
        Assert.All(taken[1..], bytes => Assert.InRange(bytes, Piece, PartBytes / 16));
        Assert.True(Connect().TryReserve(PartBytes / 10));
    }

    [Fact]
    public async Task Waiters_are_served_in_order_and_before_newcomers()
    {
        MemoryShare holder = Connect();
        holder.Add(PartBytes);
        Task first = Connect().TryReserveAsync(Piece, default);
        Task second = Connect().TryReserveAsync(Piece, default);

        holder.Add(-Piece);
        Assert.False(Connect().TryReserve(Piece));
        Pass();
        await first.WaitAsync(Eventually.Deadline);
        Assert.False(second.IsCompleted);
        Assert.Equal((PartBytes, 1), (_budget.Bytes, _budget.Responses.WaitingCount));
        Assert.True(holder.IsWanted);
    }

    [Fact]
    public async Task A_slow_pass_over_the_waiters_is_followed_by_a_longer_pause()
    {
        MemoryShare greedy = Connect();
        Fill(greedy);
        Task blocked = greedy.TryReserveAsync(Piece, default);
        Connect().WhenRoom(Piece, onRoom: Pass, default);

        Pass();
        greedy.Add(-greedy.Bytes);
        Pass();
        Assert.Equal(1, _budget.Responses.WaitingCount);

        _time.Advance(TimeSpan.FromMilliseconds(100));
        await blocked.WaitAsync(Eventually.Deadline);
    }

    [Fact]
    public async Task A_waiter_that_has_its_share_does_not_hold_up_the_others()
    {
        MemoryShare greedy = Connect();
        Fill(greedy);
        Task blocked = greedy.TryReserveAsync(Piece, default);
        Task[] others = [Connect().TryReserveAsync(Piece, default), Connect().TryReserveAsync(Piece, default)];

        Pass();
        await Task.WhenAll(others).WaitAsync(Eventually.Deadline);
        Assert.Equal((1, false), (_budget.Responses.WaitingCount, blocked.IsCompleted));
    }

    [Fact]
    public async Task A_cancelled_wait_reserves_nothing()
    {
        MemoryShare holder = Connect();
        holder.Add(PartBytes);
        using var stop = new CancellationTokenSource();
        Task<bool> waiting = Connect().TryReserveAsync(Piece, stop.Token);

        await stop.CancelAsync();
        holder.Add(-PartBytes);
        Pass();
        Assert.False(await waiting.WaitAsync(Eventually.Deadline));
        Assert.Equal((0, false), (_budget.Bytes, _budget.Responses.IsScarce));
    }

    [Fact]
    public async Task Oversized_reservations_take_turns_and_leave_the_part_to_the_others()
    {
        Reservation first = new(Connect(), _budget), second = new(Connect(), _budget);
        Assert.True(await first.TryResizeAsync(2 * PartBytes, default));
        Task<bool> waiting = second.TryResizeAsync(2 * PartBytes, default).AsTask();
        Pass();
        Assert.Equal((1, false), (_budget.Responses.WaitingCount, waiting.IsCompleted));
        Assert.True(Connect().TryReserve(Piece));

        Assert.True(first.TryResize(Piece));
        Pass();
        Assert.True(await waiting.WaitAsync(Eventually.Deadline));
        Assert.Equal((2 * PartBytes) + (2 * Piece), _budget.Bytes);
    }

    [Fact]
    public async Task An_oversized_reservation_does_not_wait_for_another_while_there_is_room_for_both()
    {
        Assert.True(await new Reservation(Connect(), _budget).TryResizeAsync(PartBytes / 2, default));
        Assert.True(await new Reservation(Connect(), _budget).TryResizeAsync(PartBytes / 2, default).AsTask()
            .WaitAsync(Eventually.Deadline));
    }

    [Fact]
    public async Task A_reservation_that_the_heap_cannot_hold_fails_and_keeps_nothing()
    {
        _budget.FitsHeap = bytes => bytes < 2 * PartBytes;
        var reservation = new Reservation(Connect(), _budget);
        Assert.True(reservation.TryResize(Piece));

        Assert.False(await reservation.TryResizeAsync(2 * PartBytes, default));
        Assert.Equal(0, _budget.Bytes);
    }

    [Theory]
    [InlineData(HeapBytes, PartBytes)]
    [InlineData(10_000_000, 2_000_000)]
    [InlineData(-HeapBytes, PartBytes / 8)]
    public void A_part_gets_its_share_of_what_the_data_leaves(long freeBytes, long partBytes)
    {
        _budget.Resize(HeapBytes, freeBytes);
        Assert.Equal(partBytes, _budget.Responses.BytesMax);
    }

    private static long Fill(MemoryShare share)
    {
        for (long count = 0; count <= PartBytes / Piece && share.TryReserve(Piece);)
            count++;
        return share.Bytes;
    }

    private MemoryShare Connect() => new MemoryAccount(_budget).Responses;

    private void Pass() => _time.Advance(TimeSpan.FromMilliseconds(10));
}
