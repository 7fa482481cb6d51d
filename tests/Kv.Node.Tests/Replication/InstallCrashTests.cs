using Kv.Testing;

namespace Kv.Node.Tests.Replication;

/// <summary>Cuts the power while a follower receives and installs a snapshot. The follower must always restart and
/// converge with the other members.</summary>
public sealed class InstallCrashTests
{
    private const int ChangesMax = 500;

    /// <summary>Crashes at each disk operation in turn. Sometimes the restart crashes too.</summary>
    [Theory]
    [Seeds(3, Few = 1)]
    public void Snapshot_install_recovers_from_a_crash_at_any_disk_operation(int seed)
    {
        var random = new Random(seed);
        int crashes = 0;
        for (int change = 1; change < ChangesMax; change++)
        {
            using var world = new LaggingFollowerCluster((seed * ChangesMax) + change);
            world.Miss();
            SimulatedDisk disk = world.Cluster.Disk(world.Id);
            disk.CrashAtOperation = disk.OperationCount + change;
            bool hasCrashed = HasCrashed(disk, world.CatchUp);
            crashes += hasCrashed ? 1 : 0;
            if (hasCrashed)
                Restart(world, random);
            disk.CrashAtOperation = null;
            world.Cluster.Elect();
            world.Cluster.AssertEqual();
            if (!hasCrashed)
                break;
        }

        Assert.InRange(crashes, 10, ChangesMax - 2); // the crashes must hit the install
    }

    private static void Restart(LaggingFollowerCluster world, Random random)
    {
        SimulatedDisk disk = world.Cluster.Disk(world.Id);
        for (int life = 0; life < 3; life++)
        {
            world.Cluster.Kill(world.Id);
            if (random.Next(2) == 0)
                disk.CrashAtOperation = disk.OperationCount + random.Next(1, 40);
            if (!HasCrashed(disk, () => world.Cluster.Start(world.Id)))
                return;
        }

        world.Cluster.Kill(world.Id);
        disk.CrashAtOperation = null;
        world.Cluster.Start(world.Id);
    }

    private static bool HasCrashed(SimulatedDisk disk, Action action)
    {
        try
        {
            action();
            return false;
        }
        catch (Exception end) when (disk.IsOff && end is (SimulatedCrashException or IOException))
        {
            return true;
        }
    }
}
