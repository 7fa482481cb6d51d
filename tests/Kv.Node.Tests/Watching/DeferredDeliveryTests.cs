using Kv.Store.Watching;

namespace Kv.Node.Tests.Watching;

/// <summary>Tests which events the apply thread delivers itself. The test's thread plays that part.</summary>
public sealed class DeferredDeliveryTests
{
    private readonly MemoryStore _store = new();
    private readonly QueueLane _lane = new();
    private readonly SteppingTime _time = new();
    private readonly WatchHub _hub;
    private readonly WatchStream _stream;

    public DeferredDeliveryTests()
    {
        _store.Sink = _hub = new(_store, _lane, new(1, 2, () => 3), WatchLimits.Default, new(1)) { Time = _time };
        _stream = _hub.OpenStream(() => { });
        _stream.Create(new WatchCreate(WatchRange.Of("k"u8, "l"u8)));
        _lane.RunAll();
    }

    [Theory]
    [InlineData(3, 100, 3)]
    [InlineData(17, 100, 0)]
    [InlineData(1, 100_000, 0)]
    public void Only_a_few_small_changes_are_delivered_without_the_lane(int puts, int valueBytes, int delivered)
    {
        Assert.Equal(delivered, Apply(puts, valueBytes));

        Assert.Equal(delivered > 0, _lane.IsIdle);
        _lane.RunAll();
        Assert.Equal(puts - delivered, ReadEvents());
    }

    [Fact]
    public void The_lane_keeps_the_watchers_while_it_has_work()
    {
        _stream.RequestProgress();

        Assert.Equal(0, Apply());
        _lane.RunAll();
        Assert.Equal(1, ReadEvents());
    }

    [Fact]
    public void An_idle_hub_answers_a_lone_request_without_the_lane()
    {
        ReadEvents();
        _stream.IsRequestAlone = true;

        _stream.RequestProgress();

        Assert.True(_lane.IsIdle);
        Assert.True(_stream.TryRead(out _));
    }

    [Fact]
    public void A_lone_request_does_not_overtake_a_deferred_change()
    {
        ReadEvents();
        _hub.Defer();
        _store.Put("k", "v");
        _stream.IsRequestAlone = true;

        _stream.Cancel(watchId: 0);

        Assert.False(_stream.TryRead(out _));
        _lane.RunAll();
        Assert.Equal(1, ReadEvents());
    }

    [Fact]
    public void The_lane_reads_the_history_for_a_lone_request()
    {
        Apply();
        _stream.IsRequestAlone = true;

        _stream.Create(new WatchCreate(WatchRange.Of("k"u8, "l"u8)) { StartRevision = 1 });

        Assert.Equal(0, ReadEvents());
        _lane.RunAll();
        Assert.Equal(1, ReadEvents());
    }

    [Fact]
    public void A_request_during_a_delivery_goes_to_the_lane_afterwards()
    {
        _hub.Defer();
        _store.Put("k", "v");

        _hub.DeliverDeferred(() =>
        {
            _stream.RequestProgress();
            Assert.True(_lane.IsIdle);
        });

        Assert.False(_lane.IsIdle);
    }

    [Fact]
    public void A_batch_that_waits_for_the_disk_does_not_stop_the_hub()
    {
        _hub.Defer();
        _store.Put("k", "v");

        _hub.Tick(TimeSpan.Zero);
        _lane.RunAll();

        Assert.Equal(1, ReadEvents());
    }

    [Theory]
    [InlineData(1, 16)]
    [InlineData(20, 40)]
    public void After_a_slow_delivery_the_lane_gets_the_next_batches(int milliseconds, int batches)
    {
        _time.Step = TimeSpan.FromMilliseconds(milliseconds);
        Assert.Equal(1, Apply());

        for (int batch = 0; batch < batches; batch++)
        {
            Assert.Equal(0, Apply());
            _lane.RunAll();
            Assert.Equal(1, ReadEvents());
        }

        Assert.Equal(1, Apply());
    }

    private int Apply(int puts = 1, int valueBytes = 1)
    {
        _hub.Defer();
        for (int put = 0; put < puts; put++)
            _store.Put("k", new string('v', valueBytes));
        _hub.DeliverDeferred(() => { });
        return ReadEvents();
    }

    private int ReadEvents()
    {
        int events = 0;
        while (_stream.TryRead(out WatchOutput? output))
            events += output.EventCount;
        return events;
    }

    private sealed class SteppingTime : TimeProvider
    {
        private long _ticks;

        public TimeSpan Step { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _ticks += Step.Ticks;
    }
}
