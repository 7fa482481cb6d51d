using Kv.Node.Tests.Apply;
using Kv.Node.Tests.Logging;
using Kv.Server.Maintenance;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Server.Pacing;
using Kv.Store;
using Kv.Testing.Members;

namespace Kv.Node.Tests.Maintenance;

/// <summary>Tests that hashes of the whole store leave the thread pool to the clients.</summary>
public sealed class StoreScanTests
{
    [Fact]
    public async Task Scans_run_side_by_side_outside_the_thread_pool()
    {
        using var together = new Barrier(7);

        bool[] results = await Task.WhenAll(Enumerable.Range(0, 7).Select(_ => StoreScans.RunAsync(
            () => together.SignalAndWait(Eventually.Deadline) && !Thread.CurrentThread.IsThreadPoolThread, default)));

        Assert.DoesNotContain(false, results);
    }

    [Fact]
    public async Task A_hash_beyond_the_limit_waits_until_its_caller_leaves()
    {
        using var world = new ApplyHarness();
        using var release = new ManualResetEventSlim();
        using var leaving = new CancellationTokenSource();
        var diagnostics = new NodeDiagnostics(new NodeMetrics(() => []), new RecordingLogger());
        var pacer = new UpkeepPacer(() => world.Index, quotaBytes: 0, TimeProvider.System);
        var maintenance = new StoreMaintenance(world.Store, new InlineLane(), pacer, diagnostics);
        Task flood = Task.WhenAll(Enumerable.Range(0, StoreScans.ThreadsMax)
            .Select(_ => StoreScans.RunAsync(() => release.Wait(Eventually.Deadline), default)));
        Task[] abandoned =
            [maintenance.HashKvAsync(0, HashSource.File, leaving.Token), maintenance.HashAsync(leaving.Token)];
        Task<KeyValueHash> patient = maintenance.HashKvAsync(0, HashSource.File, default);

        await leaving.CancelAsync();
        foreach (Task each in abandoned)
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => each);
        Assert.Equal(KvError.None, world.Put("later"));
        release.Set();
        await flood;

        Assert.Equal(2, (await patient).Revision);
    }
}
