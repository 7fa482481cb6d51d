using Etcdserverpb;
using Kv.Node.Tests.Apply;
using Kv.Node.Tests.Logging;
using Kv.Server.Maintenance;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Store;
using Kv.Testing.Members;

namespace Kv.Node.Tests.Maintenance;

/// <summary>Tests that hashes of the whole store leave the thread pool to the clients.</summary>
public sealed class StoreScanTests : IDisposable
{
    private readonly ApplyHarness _world = new();
    private readonly ManualResetEventSlim _release = new();
    private readonly StoreMaintenance _maintenance;

    public StoreScanTests() => _maintenance = new StoreMaintenance(
        _world.Store, new InlineLane(), TimeProvider.System,
        new NodeDiagnostics(new NodeMetrics(() => []), new RecordingLogger()));

    [Fact]
    public async Task A_scan_runs_outside_the_thread_pool() =>
        Assert.False(await _maintenance.Scans.RunAsync(() => Thread.CurrentThread.IsThreadPoolThread, default));

    [Fact]
    public async Task A_hash_waits_for_its_turn_until_its_caller_leaves()
    {
        using var leaving = new CancellationTokenSource();
        Task running = BeginSlowScan();
        Task[] abandoned = [_maintenance.HashKvAsync(0, leaving.Token), _maintenance.HashAsync(leaving.Token)];
        Task<KeyValueHash> patient = _maintenance.HashKvAsync(0, default);

        await leaving.CancelAsync();
        foreach (Task each in abandoned)
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => each);
        Assert.Equal(KvError.None, _world.Put("later"));
        _release.Set();
        await running;

        Assert.Equal(2, (await patient).Revision);
    }

    [Fact]
    public async Task The_hash_of_a_compaction_needs_no_turn()
    {
        Assert.Equal(KvError.None, _world.Put("key"));
        Assert.Equal(KvError.None, _world.Apply(new() { Compaction = new CompactionRequest { Revision = 2 } }));
        while (!_world.Store.Kv.IsCompactionIdle)
            Assert.True(_world.Compaction.RunOne());
        Task running = BeginSlowScan();

        Assert.Equal(_world.Store.Kv.CompactionHashes.Single(), await _maintenance.HashKvAsync(2, default));

        Assert.False(running.IsCompleted);
        _release.Set();
        await running;
    }

    public void Dispose()
    {
        _release.Dispose();
        _world.Dispose();
    }

    private Task<bool> BeginSlowScan() =>
        _maintenance.Scans.RunAsync(() => _release.Wait(Eventually.Deadline), default);
}
