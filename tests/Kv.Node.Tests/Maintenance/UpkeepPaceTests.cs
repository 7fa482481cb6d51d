using Kv.Node.Tests.Heap;
using Kv.Server.Pacing;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Maintenance;

/// <summary>Tests when background work rests between its steps, and when it hurries.</summary>
public sealed class UpkeepPaceTests
{
    private const long QuotaBytes = 1000;

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);

    private readonly ManualTime _time = new();
    private readonly UpkeepPacer _pacer;
    private ulong _appliedIndex;
    private long _usedBytes = 100;

    public UpkeepPaceTests() => _pacer = new UpkeepPacer(() => _appliedIndex, QuotaBytes, _time);

    [Fact]
    public void Work_takes_a_tenth_of_the_time_while_clients_write()
    {
        UpkeepPace pace = Begin();

        for (int step = 0; step < 20; step++)
            WorkBesideWriter(pace);

        Assert.Equal(20 * Step * 10, _time.Elapsed);
    }

    [Fact]
    public void Work_rests_only_until_the_clients_have_been_quiet_for_a_second()
    {
        UpkeepPace pace = Begin();
        Assert.Equal(TimeSpan.Zero, Work(pace));
        Assert.NotEqual(TimeSpan.Zero, WorkBesideWriter(pace));

        TimeSpan[] rests = [.. Enumerable.Range(0, 20).Select(_ => Work(pace))];

        Assert.Equal(9, rests.TakeWhile(rest => rest > TimeSpan.Zero).Count());
        Assert.Equal(TimeSpan.Zero, rests[^1]);
    }

    [Theory]
    [InlineData(740, 750, true)]
    [InlineData(751, 751, false)] // three quarters of the quota are used
    [InlineData(100, 190, true)]
    [InlineData(100, 191, false)] // the writes have taken a tenth of the room since the work began
    public void Work_hurries_when_the_quota_is_near(long usedAtStart, long usedLater, bool rests)
    {
        _usedBytes = usedAtStart;
        UpkeepPace pace = Begin();
        _usedBytes = usedLater;

        Assert.Equal(rests, WorkBesideWriter(pace) > TimeSpan.Zero);
    }

    [Fact]
    public void Work_rests_for_at_most_a_tenth_of_the_time_that_its_caller_has()
    {
        UpkeepPace pace = Begin();
        using IDisposable patient = _pacer.AddWaitingCaller(DateTime.MaxValue);
        using (_pacer.AddWaitingCaller(_time.GetUtcNow().UtcDateTime.AddSeconds(5)))
        {
            for (int step = 0; step < 100; step++)
                WorkBesideWriter(pace);
            Assert.Equal(TimeSpan.FromSeconds(0.5) + (95 * Step), _time.Elapsed);
        }

        Assert.NotEqual(TimeSpan.Zero, WorkBesideWriter(pace));
    }

    [Theory]
    [InlineData(CompactionStage.Rows, "nothing", false)]
    [InlineData(CompactionStage.Index, "nothing", false)]
    [InlineData(CompactionStage.Rows, "another compaction", true)]
    [InlineData(CompactionStage.Index, "the heap", true)]
    [InlineData(CompactionStage.Rows, "the heap", false)]
    [InlineData(CompactionStage.Index, "a prefix", true)]
    [InlineData(CompactionStage.Rows, "a prefix", false)]
    public async Task A_compaction_hurries_only_if_that_helps(CompactionStage stage, string pressure, bool hurries)
    {
        var heap = new ModelHeap(_time) { LimitBytes = 100, LiveBytes = pressure == "the heap" ? 51 : 50 };
        var pace = new CompactionPace(_pacer, () => _usedBytes, heap)
        {
            IsPrefixQuotaNear = () => pressure == "a prefix",
        };
        var resumed = new TaskCompletionSource();
        pace.OnStarting();
        _appliedIndex++;
        _time.Advance(Step);

        pace.Rest(stage, isAnotherWaiting: pressure == "another compaction", resumed.SetResult);

        Assert.Equal(hurries, resumed.Task.IsCompleted);
        _time.Advance(Step * 9);
        await resumed.Task.WaitAsync(Eventually.Deadline);
    }

    private UpkeepPace Begin() => _pacer.Begin(() => _usedBytes);

    private TimeSpan WorkBesideWriter(UpkeepPace pace)
    {
        _appliedIndex++;
        return Work(pace);
    }

    /// <summary>Takes one step and the rest after it, and returns the length of that rest.</summary>
    private TimeSpan Work(UpkeepPace pace)
    {
        _time.Advance(Step);
        TimeSpan rest = pace.EndStep();
        _time.Advance(rest);
        pace.Resume();
        return rest;
    }
}
