using Kv.Files;
using Kv.Node.Tests.Logging;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Server.Opening;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Maintenance;

public sealed class StartupDefragmentationTests
{
    private const string Path = "/db";
    private const int Rows = 200;
    private const int KeptEvery = 10;

    private static readonly BackendOptions Options = new() { CommitLane = new ImmediateLane() };

    [Fact]
    public void A_failure_of_any_disk_operation_neither_stops_the_start_nor_loses_a_row()
    {
        // The first open of the database is not part of the defragmentation, and neither is the last.
        long opening = CountOperations(thresholdBytes: 0);
        long all = CountOperations(thresholdBytes: 1);
        Assert.True(all > (2 * opening) + 5);
        for (long failing = opening + 1; failing < all - opening; failing++)
        {
            using SimulatedDisk disk = Fragment();
            disk.FailAtOperation = disk.OperationCount + failing;

            Assert.True(Start(disk, thresholdBytes: 1).Has("failed to defragment"));
            disk.Crash();
            Assert.False(Start(disk, thresholdBytes: 1).Has("failed to defragment"));
        }
    }

    [Fact]
    public void A_full_disk_gets_its_space_back()
    {
        using SimulatedDisk disk = Fragment();
        disk.CapacityBytes = disk.UsedBytes;

        Start(disk, thresholdBytes: 1);

        Assert.True(disk.UsedBytes < disk.CapacityBytes / 2);
    }

    private static long CountOperations(long thresholdBytes)
    {
        using SimulatedDisk disk = Fragment();
        long before = disk.OperationCount;
        Start(disk, thresholdBytes);
        return disk.OperationCount - before;
    }

    private static RecordingLogger Start(SimulatedDisk disk, long thresholdBytes)
    {
        var log = new RecordingLogger();
        using var metrics = new NodeMetrics(() => []);
        using Backend backend =
            new StartupDefragmentation(disk, thresholdBytes, new NodeDiagnostics(metrics, log)).Open(Path, Options);
        backend.CheckRows();
        for (int row = 0; row < Rows; row++)
            Assert.Equal(row % KeptEvery == 0, backend.TryGet(StoreBucket.Lease, [(byte)row], out _));
        return log;
    }

    private static SimulatedDisk Fragment()
    {
        var disk = new SimulatedDisk(new Random(1));
        using var backend = Backend.Open(disk, Path, Options);
        for (int row = 0; row < Rows; row++)
            backend.Put(StoreBucket.Lease, [(byte)row], new byte[3000]);
        backend.ForceCommit();
        foreach (int row in Enumerable.Range(0, Rows).Where(row => row % KeptEvery != 0))
            backend.Delete(StoreBucket.Lease, [(byte)row]);
        backend.ForceCommit();
        return disk;
    }

    private sealed class ImmediateLane : ILane
    {
        public void Post(Action work) => work();
    }
}
