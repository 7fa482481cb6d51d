using Etcdserverpb;
using Kv.Node.Tests.Apply;
using Kv.Node.Tests.Logging;
using Kv.Node.Tests.Store;
using Kv.Server.Maintenance;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Server.Pacing;
using Kv.Store;
using Kv.Testing;
using Kv.Testing.Members;

namespace Kv.Node.Tests.Maintenance;

/// <summary>Tests that a call to defragment frees all space, whatever has happened before it.</summary>
public sealed class OnlineDefragmentationTests : IDisposable
{
    private const int KeyCount = 6000;

    private readonly ApplyHarness _world = new();
    private readonly ManualTime _time = new();
    private readonly StoreMaintenance _maintenance;

    // The pace asks for the applied index after each step that has taken some time.
    private Action? _afterStep;
    private ulong _appliedIndex;

    public OnlineDefragmentationTests()
    {
        var pacer = new UpkeepPacer(ReadAppliedIndex, quotaBytes: 0, _time);
        var diagnostics = new NodeDiagnostics(new NodeMetrics(() => []), new RecordingLogger());
        _maintenance = new StoreMaintenance(_world.Store, new InlineLane(), pacer, diagnostics);
        for (int number = 0; number < KeyCount; number++)
            Assert.Equal(KvError.None, _world.Put($"{number:d4}", new string('v', 300)));
    }

    private long FileBytes => _world.Store.Backend.FileBytes;

    [Theory]
    [InlineData(3)]
    [InlineData(6)]
    public async Task An_interrupted_run_does_not_make_the_next_call_free_less(int stepsBeforeLeaving)
    {
        _time.AutoAdvanceAmount = TimeSpan.FromMilliseconds(2);
        DeleteAndCompact(number => number < KeyCount / 3);
        FinishCompaction();
        using var leaving = new CancellationTokenSource();
        int steps = 0;
        _afterStep = () =>
        {
            if (++steps > stepsBeforeLeaving)
                leaving.Cancel();
        };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => ShrinkAsync(leaving.Token));
        _afterStep = null;
        DeleteAndCompact(number => number % 2 == 1);
        FinishCompaction();

        await ShrinkAsync();

        await AssertNothingIsLeftToFreeAsync();
    }

    /// <summary>Scripts run "etcdctl compact" and "etcdctl defrag" directly after each other.</summary>
    [Fact]
    public async Task A_call_first_waits_for_the_running_compaction()
    {
        DeleteAndCompact(number => number % 2 == 1);

        Task shrinking = ShrinkAsync();
        TimeSpan poll = await _time.WaitForTimerAsync(TimeSpan.Zero, TimeSpan.FromSeconds(1));
        Assert.False(shrinking.IsCompleted);
        FinishCompaction();
        _time.Advance(poll);
        await shrinking;

        await AssertNothingIsLeftToFreeAsync();
    }

    [Fact]
    public async Task A_run_rests_between_its_steps_while_clients_write()
    {
        _time.AutoAdvanceAmount = TimeSpan.FromMilliseconds(2);
        DeleteAndCompact(number => number % 2 == 1);
        FinishCompaction();
        _afterStep = () => _appliedIndex++;

        Task shrinking = ShrinkAsync();
        await _time.WaitForTimerAsync(TimeSpan.FromMilliseconds(6), TimeSpan.FromSeconds(1));
        Assert.False(shrinking.IsCompleted);

        _afterStep = null;
        _time.Advance(TimeSpan.FromSeconds(2));
        await shrinking;
        await AssertNothingIsLeftToFreeAsync();
    }

    public void Dispose() => _world.Dispose();

    private ulong ReadAppliedIndex()
    {
        _afterStep?.Invoke();
        return _appliedIndex;
    }

    private Task ShrinkAsync(CancellationToken cancellation = default) =>
        _maintenance.ShrinkAsync(DateTime.MaxValue, cancellation)
            .WaitAsync(Eventually.Deadline, CancellationToken.None);

    private async Task AssertNothingIsLeftToFreeAsync()
    {
        long afterOneCall = FileBytes;
        await ShrinkAsync();
        Assert.InRange(afterOneCall, FileBytes, FileBytes * 1.1);
    }

    private void DeleteAndCompact(Func<int, bool> isDeleted)
    {
        foreach (int number in Enumerable.Range(0, KeyCount).Where(isDeleted))
            _world.Apply(new InternalRaftRequest { DeleteRange = Some.Delete($"{number:d4}") });
        var compaction = new CompactionRequest { Revision = _world.Store.Kv.CurrentRevision };
        Assert.Equal(KvError.None, _world.Apply(new InternalRaftRequest { Compaction = compaction }));
    }

    private void FinishCompaction()
    {
        while (!_world.Store.Kv.IsCompactionIdle)
            Assert.True(_world.Compaction.RunOne());
    }
}
