using Kv.Node.Tests.Apply;
using Kv.Replication;
using Kv.Server.Consensus;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests when a write waits for a compaction, and when a store counts as full.</summary>
public sealed class WriteGateTests : IDisposable
{
    private const int QuotaBytes = 2_000_000;
    private const int ValueBytes = 100_000;

    private readonly ApplyHarness _world = new();
    private readonly ManualTime _time = new();

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_write_waits_until_a_running_compaction_has_made_room(bool compactsBeforeFull)
    {
        Put(count: 17, _ => "a");
        _world.Apply(new() { Compaction = new() { Revision = 10 } });

        Task<KvError> write = GateOf(compactsBeforeFull).PassAsync(ValueBytes).AsTask();
        Assert.False(write.IsCompleted);
        while (_world.Compaction.Count > 0)
            _world.Compaction.RunOne();
        _time.Advance(TimeSpan.FromMilliseconds(10));

        Assert.Equal(KvError.None, await write.WaitAsync(Eventually.Deadline));
    }

    [Theory]
    [InlineData(17, KvError.None)]
    [InlineData(20, KvError.Overloaded)]
    public async Task After_the_longest_wait_a_write_passes_only_if_it_fits(int count, KvError expected)
    {
        Put(count, _ => "a");
        WriteGate gate = GateOf(compactsBeforeFull: true);

        Task<KvError> write = gate.PassAsync(ValueBytes).AsTask();
        Assert.Equal(ValueBytes, gate.WaitingBytes);
        _time.Advance(WriteGate.WaitMax);

        Assert.Equal(expected, await write.WaitAsync(Eventually.Deadline));
        Assert.False(RoomOf(compactsBeforeFull: true).IsFullFor(ValueBytes));
    }

    [Theory]
    [InlineData(17, false)]
    [InlineData(20, true)]
    public async Task No_write_waits_if_current_keys_fill_the_store(int count, bool isFull)
    {
        Put(count, number => $"k{number}");

        Task<KvError> write = GateOf(compactsBeforeFull: true).PassAsync(ValueBytes).AsTask();

        Assert.True(write.IsCompleted);
        Assert.Equal(KvError.None, await write);
        Assert.Equal(isFull, RoomOf(compactsBeforeFull: true).IsFullFor(ValueBytes));
    }

    [Fact]
    public void Free_pages_count_against_the_quota_only_without_the_flag()
    {
        Put(count: 21, _ => "a");
        _world.Apply(new() { Compaction = new() { Revision = 22 } });
        while (_world.Compaction.Count > 0)
            _world.Compaction.RunOne();

        Assert.True(RoomOf(compactsBeforeFull: false).IsFullFor(ValueBytes));
        Assert.False(RoomOf(compactsBeforeFull: true).IsFullFor(ValueBytes));
    }

    [Fact]
    public void The_file_has_a_limit_even_if_its_history_could_be_compacted()
    {
        Put(count: 360, _ => "a");

        Assert.True(RoomOf(compactsBeforeFull: true).IsFullFor(ValueBytes));
    }

    private StoreRoom RoomOf(bool compactsBeforeFull) => new(_world.Store, QuotaBytes, compactsBeforeFull);

    private WriteGate GateOf(bool compactsBeforeFull) =>
        new(RoomOf(compactsBeforeFull), new WriteBacklog(Eventually.Deadline, _time), _time);

    private void Put(int count, Func<int, string> keyOf)
    {
        for (int number = 0; number < count; number++)
            _world.Put(keyOf(number), new string('v', ValueBytes));
        _world.Store.Backend.ForceCommit();
    }
}
